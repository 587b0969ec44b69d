<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>quorumlock</groupId>
    <artifactId>quorumlock-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>quorumlock-spring-integration</artifactId>
  <name>quorumlock-spring-integration</name>
  <description>A LockRegistry for Spring Integration</description>
  <properties>
    <module>quorumlock.spring.integration</module>
  </properties>

  <dependencies>
    <dependency>
      <groupId>quorumlock</groupId>
      <artifactId>quorumlock</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>org.springframework.integration</groupId>
      <artifactId>spring-integration-core</artifactId>
      <version>${integration7.version}</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
