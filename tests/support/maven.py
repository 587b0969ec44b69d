"""Jars from Maven Central, and Java programs that start quickly."""

from collections.abc import Iterable
from pathlib import Path

from cache import cached
from project import output_of

JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")


def jars(*artifacts: str) -> str:
    """The class path of these artifacts ("group:name:version") and their dependencies."""
    def download(directory: Path) -> None:
        listed = "".join("<dependency><groupId>{}</groupId><artifactId>{}</artifactId><version>{}</version></dependency>"
                         .format(*artifact.split(":")) for artifact in artifacts)
        (directory / "pom.xml").write_text("<project><modelVersion>4.0.0</modelVersion><groupId>test</groupId><artifactId>test</artifactId>"
                                           f"<version>1</version><dependencies>{listed}</dependencies></project>")
        # Its own downloads, because Maven does not lock its cache against other tests.
        output_of("mvn", "--batch-mode", "--quiet", f"-DoutputDirectory={directory}", f"-Dmaven.repo.local={directory}/cache",
                  "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies", cwd=directory)

    return f"{cached('jars', artifacts, download)}/*"


def compiled(sources: Iterable[Path], class_path: str, directory: Path, *options: str) -> Path:
    output_of("javac", *(f"-J{option}" for option in JAVA[1:]), "-proc:none", "-encoding", "UTF-8", "-parameters", "-cp", class_path,
              "-d", directory, *options, *sources)
    return directory
