# Publishes the documentation site, with the course, on GitHub Pages. It runs only if the owner starts it, under
# Actions, after choosing "GitHub Actions" as the source in the repository's settings for Pages.
name: pages

on: workflow_dispatch

permissions:
  contents: read

concurrency: pages

jobs:
  build:
    # An organization cannot start a workflow, so it names a person in the variable PAGES_OWNER.
    if: github.triggering_actor == (vars.PAGES_OWNER || github.repository_owner)
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    steps:
      - run: apt-get update -q && apt-get install -q -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v7
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: scripts/install-toolchain.sh
      - run: scripts/dev/site.sh
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/site

  publish:
    needs: build
    if: github.triggering_actor == (vars.PAGES_OWNER || github.repository_owner)
    runs-on: ubuntu-24.04
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5
