#!/usr/bin/env bash
# Regenerates the screenshots of the web UI in docs/images.
# Usage: scripts/dev/screenshots.sh
# Run it after a change to the web UI, and inspect the images before you commit them.
set -eu
repository=$(cd "$(dirname "$0")/../.." && pwd)
cd "$repository"
scripts/install-deps.sh e2e
command -v pngquant >/dev/null ||
  { echo 'screenshots: pngquant is missing; apt-get install pngquant' >&2; exit 1; }
command -v convert-im6 >/dev/null ||
  { echo 'screenshots: ImageMagick is missing; apt-get install imagemagick' >&2; exit 1; }
cmake --preset release >/dev/null
cmake --build --preset release --target graftd | tail -n 1
[ -n "$(fc-list Inter)" ] ||
  echo 'screenshots: the font Inter is missing, so another is used; apt-get install fonts-inter' >&2
test/system/ui/run.sh --install
mkdir -p build/ui
node test/system/ui/browser/screenshots.mjs build/ui
node test/system/ui/browser/animation.mjs build/ui >build/ui/animation.txt
mapfile -t frames <build/ui/animation.txt
convert-im6 "${frames[@]}" +dither +remap -layers optimize docs/images/lesson.gif

# The browser tests leave the other screenshots in build/ui.
test/system/ui/run.sh console
to_palette() { pngquant --force --nofs --strip --output "docs/images/$2" "build/ui/$1"; }
to_palette page.png page.png
to_palette page-dark.png page-dark.png
to_palette cluster-key-1440-light.png keys.png
to_palette cluster-clients-1440-light.png clients.png
to_palette archive.png archive.png
