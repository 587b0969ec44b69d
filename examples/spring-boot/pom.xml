<?xml version="1.0" encoding="UTF-8"?>
<!-- mvn package -Dquorumlock.repository=/path/to/clone/build/packages/maven -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>org.springframework.boot</groupId>
    <artifactId>spring-boot-starter-parent</artifactId>
    <version>4.2.1</version>
    <relativePath/>
  </parent>
  <groupId>example</groupId>
  <artifactId>reports</artifactId>
  <version>1</version>
  <properties>
    <quorumlock.version>0.15.0</quorumlock.version>
    <shedlock.version>7.13.0</shedlock.version>
  </properties>

  <repositories>
    <repository>
      <id>quorumlock</id>
      <url>file://${quorumlock.repository}</url>
    </repository>
  </repositories>

  <dependencies>
    <dependency>
      <groupId>quorumlock</groupId>
      <artifactId>quorumlock-spring-boot-starter</artifactId>
      <version>${quorumlock.version}</version>
    </dependency>
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-spring</artifactId>
      <version>${shedlock.version}</version>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-integration</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-actuator</artifactId>
    </dependency>
    <dependency>
      <groupId>org.springframework.boot</groupId>
      <artifactId>spring-boot-starter-web</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.springframework.boot</groupId>
        <artifactId>spring-boot-maven-plugin</artifactId>
      </plugin>
    </plugins>
  </build>
</project>
