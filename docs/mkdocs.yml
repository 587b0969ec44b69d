# The site that tools/site builds. A page that is not in `nav` is an error.
site_name: quorumlock
docs_dir: ../build/site/pages
site_dir: ../build/site/html
theme:
  name: material
  font: false
  features: [navigation.tabs, navigation.indexes, navigation.top, content.code.copy, content.tabs.link, search.highlight, search.suggest]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      toggle: {icon: material/weather-night, name: Dark}
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      toggle: {icon: material/weather-sunny, name: Light}
plugins: [search, offline]
extra_css: [site.css]
extra_javascript: [scripts/mermaid.js]
extra:
  generator: false
  polyfills: [scripts/iframe-worker.js]
markdown_extensions:
  - tables
  - toc: {permalink: true, toc_depth: 3}
  - pymdownx.highlight
  # tools/site writes the tabs and the lines that include the examples, and runs MkDocs in the project's root.
  - pymdownx.tabbed: {alternate_style: true}
  - pymdownx.snippets: {base_path: ., check_paths: true, dedent_subsections: true}
  - pymdownx.superfences:
      custom_fences:
        - {name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format }
validation:
  omitted_files: warn
  unrecognized_links: warn
  anchors: warn
not_in_nav: /files/
nav:
  - Home: index.md
  - Start:
      - start/install.md
      - start/first-lock.md
      - start/first-hour.md
      - start/ways-to-lock.md
      - start/link.md
      - guarantees.md
      - setups/one-server.md
      - setups/one-primary.md
      - setups/three-servers.md
  - Guides:
      - guides/cpp-server.md
      - guides/dotnet.md
      - guides/run-once.md
      - guides/leader.md
      - guides/database-row.md
      - guides/long-jobs.md
      - guides/shutdown.md
      - guides/waiting.md
      - guides/read-write.md
      - guides/semaphores.md
      - guides/several.md
      - guides/hand-over.md
      - guides/labels.md
      - guides/mutex.md
      - guides/patterns.md
      - guides/asio.md
      - guides/c.md
      - guides/testing.md
      - guides/other-libraries.md
      - guides/other-tools.md
      - guides/from-java.md
      - guides/own-node.md
  - Reference:
      - reference/glossary.md
      - limits.md
      - reference/tested.md
      - reference/errors.md
      - reference/failures.md
      - reference/stopping.md
      - reference/command.md
      - reference/help.md
      - reference/json.md
      - reference/configuration.md
      - reference/languages.md
      - reference/host-process.md
      - reference/uris.md
      - reference/keys.md
      - reference/quarantine.md
      - reference/metrics.md
      - reference/cpp.md
      - reference/cpp-locks.md
      - reference/cpp-names.md
      - reference/cpp-events.md
      - reference/cpp-testing.md
      - reference/c.md
      - reference/python.md
      - reference/node.md
      - reference/java.md
      - reference/dotnet.md
  - Operations:
      - operations/choosing-servers.md
      - operations/replication.md
      - operations/proxies.md
      - operations/restarts.md
      - operations/troubleshooting.md
      - operations/deploy.md
      - operations/locks.md
      - operations/jobs.md
      - operations/monitoring.md
      - operations/measure.md
      - operations/permissions.md
      - operations/tls.md
      - operations/dapr.md
  - Internals:
      - internals/design.md
      - internals/first-rules.md
      - internals/protocol.md
      - internals/safety.md
      - internals/edge-cases.md
      - internals/threat-model.md
      - internals/testing.md
      - internals/releasing.md
      - internals/new-language.md
      - internals/performance.md
      - internals/peers.md
