// The search reads a leading dash as "without this word", which would hide every flag.
document.addEventListener(
  "input",
  ({ target }) => {
    const query = target.name === "query" && target.value.replace(/(^|\s)-+(?=\w)/g, "$1");
    if (query && query !== target.value) target.value = query;
  },
  true,
);
