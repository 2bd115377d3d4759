import js from "@eslint/js";

const MARKUP = "/^(innerHTML|outerHTML|insertAdjacentHTML|setHTML|setHTMLUnsafe|parseHTMLUnsafe|" +
  "createContextualFragment|DOMParser|srcdoc|write|writeln)$/";
const message = "A key or a name must never be read as markup. Use element() or update() of dom.js.";

export default [
  js.configs.recommended,
  {
    rules: {
      "no-restricted-syntax": ["error",
        { selector: `Identifier[name=${MARKUP}]`, message },
        { selector: `Literal[value=${MARKUP}]`, message }],
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-new-func": "error",
      "no-script-url": "error",
      "no-undef": "off", // TypeScript knows the browser's names, and checks them.
      "no-shadow": "error",
      "no-var": "error",
      "prefer-const": "error",
      "eqeqeq": ["error", "always", { null: "ignore" }],
      "max-len": ["error", 120],
      "max-lines": ["error", 500],
      "max-lines-per-function": ["error", 70],
    },
  },
];
