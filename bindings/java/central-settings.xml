<!-- The release workflow's login at Maven Central. -->
<settings>
  <servers>
    <server>
      <id>central-portal</id>
      <username>${env.MAVEN_USERNAME}</username>
      <password>${env.MAVEN_PASSWORD}</password>
    </server>
  </servers>
</settings>
