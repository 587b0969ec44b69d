<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>quorumlock</groupId>
    <artifactId>quorumlock-parent</artifactId>
    <version>${revision}</version>
  </parent>
  <artifactId>quorumlock-shedlock</artifactId>
  <name>quorumlock-shedlock</name>
  <description>A LockProvider for ShedLock</description>
  <properties>
    <module>quorumlock.shedlock</module>
  </properties>

  <dependencies>
    <dependency>
      <groupId>quorumlock</groupId>
      <artifactId>quorumlock</artifactId>
      <version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>${shedlock.version}</version>
      <scope>provided</scope>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-test-support</artifactId>
      <version>${shedlock.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>
</project>
