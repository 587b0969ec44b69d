<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>quorumlock</groupId>
    <artifactId>quorumlock-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>quorumlock</artifactId>
  <name>quorumlock</name>
  <description>Redlock with fencing tokens: a distributed lock on several Redis or Valkey servers</description>
  <properties>
    <module>quorumlock</module>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <version>6.1.3</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <version>3.27.7</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId>
      <artifactId>jackson-databind</artifactId>
      <version>2.23.1</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>${natives}</directory>
        <targetPath>quorumlock/native</targetPath>
      </resource>
      <resource>
        <directory>${root}</directory>
        <includes><include>LICENSE</include></includes>
        <targetPath>META-INF</targetPath>
      </resource>
    </resources>
  </build>
</project>
