// The pages load Chart.js as a script, which defines this name.
declare const Chart: typeof import("chart.js").Chart;
