// The rules of ESLint for scripts/dev/check-new-files.py. Paths are relative to the repository.

import js from "@eslint/js";
import globals from "globals";

const BROWSER_FILES = ["viz/ui/**"];

export default [
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" },
  },
  // A test passes functions to the browser, and a script may be part of the documentation site.
  { languageOptions: { globals: globals.browser } },
  { ignores: BROWSER_FILES, languageOptions: { globals: globals.node } },
];
