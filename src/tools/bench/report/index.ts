/** The results of benchmarks: to save, show and compare them. */
export type { CopiesResult } from '../copies/copies-result.ts'
export { compareRuns, comparisonText } from './compare.ts'
export { congestionPlot } from './congestion-plot.ts'
export { copiesPage } from './copies-page.ts'
export { copiesText } from './copies-text.ts'
export { runOf } from './run.ts'
export { type BenchReport, isCopies, reportIn } from './saved.ts'
export { runText } from './tables.ts'
