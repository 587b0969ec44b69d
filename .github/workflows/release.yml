# docs/internals/releasing.md explains the variables and secrets. tests/install/release rehearses steps of this file by their names.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  workflow_dispatch: # On a branch, it builds everything and publishes nothing.

permissions:
  contents: read

concurrency: release-${{ github.ref }}

defaults:
  run:
    shell: bash # This adds pipefail.

env:
  PROJECT_URL: ${{ github.server_url }}/${{ github.repository }}
  MAVEN_GROUP: ${{ vars.MAVEN_GROUP }}
  GH_REPO: ${{ github.repository }}

# Each time limit is at least twice the expected time on two cores without a cache, because machines differ in speed.
jobs:
  test:
    strategy:
      matrix:
        script: [run tests, run packages, run lint, sanitizers]
    runs-on: ubuntu-24.04
    # The tests need up to about 75 CPU minutes, and the other parts less. Each takes up to 13 GB of disk space.
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The linters and the upgrade tests read the history.
          persist-credentials: false
      - run: sudo rm -rf /usr/local/lib/android # The job needs about all the disk space that a runner promises.
      - run: docker build --tag quorumlock-dev .devcontainer
      # Tests make containers of their own in user namespaces, which Ubuntu and Docker both restrict.
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: docker run --rm --init --privileged --volume "$PWD:/src" --workdir /src quorumlock-dev .ci/${{ matrix.script }}

  build:
    runs-on: ubuntu-24.04
    # All packages need 92 CPU minutes, and 5 GB of disk space.
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check the version
        run: |
          version=$(sed -n 's/^#define QUORUMLOCK_VERSION_STRING "\(.*\)"/\1/p' include/quorumlock/version.h)
          if [ "$GITHUB_REF_TYPE" = tag ] && [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but include/quorumlock/version.h has $version."
            exit 1
          fi
          echo "VERSION=$version" >>"$GITHUB_ENV"
      - name: Write the release notes
        run: |
          mkdir dist
          bindings/package/readme.py CHANGELOG.md | awk -v version="$VERSION" '$1 == "##" { ours = $2 == version; next } ours' >dist/NOTES.md
          grep -q . dist/NOTES.md || { echo "::error::CHANGELOG.md says nothing about $VERSION."; exit 1; }
      - run: docker build --tag quorumlock-dev .devcontainer
      - name: Build the packages and the site
        run: |
          docker run --rm --init --env PROJECT_URL --env MAVEN_GROUP --volume "$PWD:/src" --workdir /src quorumlock-dev sh -ec '
            tools/package --all
            tools/site build/package/bin/quorumlock'
      - uses: docker/setup-buildx-action@v4
      - name: Build and try the images
        run: |
          for processor in amd64 arm64; do
            docker buildx build --file tools/cross/Containerfile --platform "linux/$processor" --tag "quorumlock:$VERSION" \
              --output "type=docker,dest=dist/quorumlock-$VERSION-image-$processor.tar" build/packages
          done
          docker load --input "dist/quorumlock-$VERSION-image-amd64.tar"
          docker run --rm --pull never "quorumlock:$VERSION" quorumlock --nodes memory: run trial -- true
      - name: Collect the files
        run: |
          find build/packages/ -maxdepth 1 -type f -exec cp {} dist \;
          tar -czf "dist/quorumlock-$VERSION-npm.tar.gz" -C build/packages npm
          tar -czf "dist/quorumlock-$VERSION-maven.tar.gz" -C build/packages maven
          tar -czf "dist/quorumlock-$VERSION-site.tar.gz" -C build/site html
          cd dist
          sha256sum -- * >../SHA256SUMS
          mv ../SHA256SUMS .
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: dist

  # An existing release stays as it is. The jobs below take their files from it, so a second run publishes the same files.
  release:
    if: github.ref_type == 'tag'
    needs: [test, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
          path: dist
      - if: ${{ !github.event.repository.private }} # A private repository needs an enterprise plan for this.
        uses: actions/attest-build-provenance@v4
        with:
          subject-path: dist/*
      - run: gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file dist/NOTES.md dist/*
        env:
          GH_TOKEN: ${{ github.token }}

  pypi:
    if: vars.PUBLISH_PYPI == 'true'
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - run: gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*.whl'
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          skip-existing: true

  npm:
    if: vars.PUBLISH_NPM == 'true'
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*-npm.tar.gz'
        env:
          GH_TOKEN: ${{ github.token }}
      # The addons come first, because npm would install the main package without one that is still missing.
      - name: Publish to npm
        run: |
          tar -xf dist/*-npm.tar.gz
          for file in ./npm/quorumlock-[a-z]*.tgz ./npm/quorumlock-[0-9]*.tgz; do
            name=$(tar -xOf "$file" package/package.json | node -p 'JSON.parse(fs.readFileSync(0)).name')
            npm view "$name@${GITHUB_REF_NAME#v}" version 2>/dev/null | grep . || npm publish --access public "$file"
          done

  nuget:
    if: vars.PUBLISH_NUGET == 'true'
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      id-token: write
    steps:
      - uses: actions/setup-dotnet@v6
        with:
          dotnet-version: 10.0.x
      - run: gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*.nupkg'
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: NuGet/login@v1
        id: login
        with:
          user: ${{ vars.NUGET_USER }}
      - name: Publish to NuGet
        run: |
          for file in dist/*.nupkg; do
            dotnet nuget push "$file" --source "${NUGET_SOURCE:?}" --api-key "$NUGET_API_KEY" --skip-duplicate
          done
        env:
          NUGET_SOURCE: ${{ vars.NUGET_SOURCE }}
          NUGET_API_KEY: ${{ steps.login.outputs.NUGET_API_KEY }}

  maven:
    if: vars.PUBLISH_MAVEN == 'true'
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-java@v6
        with:
          distribution: temurin
          java-version: 25
      - run: gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*-maven.tar.gz'
        env:
          GH_TOKEN: ${{ github.token }}
      # Central's plugin uploads only what Maven has just built, so this packs the release's native libraries again.
      - name: Publish to Maven Central
        run: |
          : "${MAVEN_GROUP:?}" "${MAVEN_USERNAME:?}" "${MAVEN_PASSWORD:?}" "${MAVEN_GPG_KEY:?}"
          tar -xf dist/*-maven.tar.gz
          jar -xf "$(find maven -name "quorumlock-${GITHUB_REF_NAME#v}.jar")" quorumlock/native
          bindings/java/release quorumlock/native --global-settings central-settings.xml -P central verify central-publishing:publish
        env:
          MAVEN_USERNAME: ${{ secrets.MAVEN_USERNAME }}
          MAVEN_PASSWORD: ${{ secrets.MAVEN_PASSWORD }}
          MAVEN_GPG_KEY: ${{ secrets.MAVEN_GPG_KEY }}
          MAVEN_GPG_PASSPHRASE: ${{ secrets.MAVEN_GPG_PASSPHRASE }}

  image:
    if: vars.IMAGE_REGISTRY != ''
    needs: release
    runs-on: ubuntu-24.04
    environment: release
    permissions:
      contents: read
      packages: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: gh release download "$GITHUB_REF_NAME" --dir dist --pattern '*-linux-*.tar.gz'
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: docker/setup-buildx-action@v4
      - uses: docker/login-action@v4
        with:
          registry: ${{ vars.IMAGE_REGISTRY }}
          username: ${{ vars.IMAGE_USER || github.actor }}
          password: ${{ !vars.IMAGE_USER && github.token || secrets.IMAGE_PASSWORD }}
      - uses: docker/metadata-action@v6
        id: metadata
        with:
          images: ${{ vars.IMAGE_REGISTRY }}/${{ vars.IMAGE_NAME || github.repository }}
          tags: type=semver,pattern={{version}}
      - uses: docker/build-push-action@v7
        with:
          context: dist
          file: tools/cross/Containerfile
          platforms: linux/amd64,linux/arm64
          push: true
          tags: ${{ steps.metadata.outputs.tags }}
          labels: ${{ steps.metadata.outputs.labels }}

  site:
    if: vars.PUBLISH_SITE == 'true'
    needs: release
    runs-on: ubuntu-24.04
    environment:
      name: github-pages
      url: ${{ steps.pages.outputs.page_url }}
    permissions:
      contents: read
      id-token: write
      pages: write
    steps:
      - run: gh release download "$GITHUB_REF_NAME" --pattern '*-site.tar.gz' --output - | tar -xz
        env:
          GH_TOKEN: ${{ github.token }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: html
      - uses: actions/deploy-pages@v5
        id: pages
