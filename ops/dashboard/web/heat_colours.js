// The colours of the heat map.

const SHADES = 64;

/**
 * Returns the shades from no load to the highest. Their lightness changes in equal steps of OKLCH,
 * so equal steps look equal, also without colour vision. They have no red, which means trouble.
 * @param {boolean} isDark
 */
export function heatShades(isDark) {
  return Array.from({ length: SHADES }, (_, i) => {
    const t = i / (SHADES - 1);
    const [lightness, chroma, hue] = isDark
      ? [0.26 + 0.68 * t, 0.03 + 0.13 * t ** 0.7, 275 - 170 * t]
      : [0.965 - 0.645 * t, 0.012 + 0.125 * t ** 0.75, 165 + 110 * t];
    return `oklch(${lightness.toFixed(3)} ${chroma.toFixed(3)} ${hue.toFixed(1)})`;
  });
}

/**
 * The square root keeps a light load visible beside a hot range.
 * @param {string[]} shades
 * @param {number} part The value, divided by the top of the scale.
 */
export function shadeOf(shades, part) {
  return shades[Math.ceil(Math.sqrt(Math.min(part, 1)) * (shades.length - 1))];
}
