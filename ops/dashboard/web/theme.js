// Chooses light or dark. This is no module, so that it runs before the browser paints anything.

{
  const KEY = "nokv-theme";
  const system = matchMedia("(prefers-color-scheme: dark)");
  const systemTheme = () => (system.matches ? "dark" : "light");

  /** @type {string | null} */
  let chosen = null;
  try {
    chosen = localStorage.getItem(KEY);
  } catch {
    // The browser forbids storage, so a choice lasts only for this visit.
  }

  const apply = () => {
    const theme = chosen ?? systemTheme();
    document.getElementById("theme")?.setAttribute("aria-pressed", `${theme === "dark"}`);
    if (document.documentElement.dataset.theme === theme) return;
    document.documentElement.dataset.theme = theme;
    document.dispatchEvent(new Event("themechange"));
  };

  // After a switch back to the system's theme, the page follows the system again.
  const toggle = () => {
    const wanted = document.documentElement.dataset.theme === "dark" ? "light" : "dark";
    chosen = wanted === systemTheme() ? null : wanted;
    apply();
    try {
      if (chosen) localStorage.setItem(KEY, chosen);
      else localStorage.removeItem(KEY);
    } catch {
      // See above.
    }
  };

  apply();
  system.addEventListener("change", apply);
  document.addEventListener("DOMContentLoaded", () => {
    document.getElementById("theme")?.addEventListener("click", toggle);
    apply();
  });
}
