# Zensical's settings. prepare.py appends the navigation.
site_name: Dunlin
theme:
  font: false # web fonts come from another host
  logo: assets/icon.svg
  favicon: assets/icon.svg
  features: [navigation.footer, search.highlight]
  palette:
    - { media: "(prefers-color-scheme: light)", scheme: default }
    - { media: "(prefers-color-scheme: dark)", scheme: slate }
# repo_url is not set, because each page would then ask GitHub for the number of stars.
extra:
  polyfills: [assets/iframe-worker.js]
extra_css: [assets/site.css]
plugins: [search, offline]
validation: { invalid_links: true, invalid_link_anchors: true }
# Only the syntax that GitHub has too, and GitHub's anchors.
markdown_extensions:
  - tables
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
  - pymdownx.highlight
  - pymdownx.magiclink
  - pymdownx.superfences:
      custom_fences:
        - { name: mermaid, class: mermaid, format: !!python/name:pymdownx.superfences.fence_code_format "" }
