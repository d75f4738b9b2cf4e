/** Exports for programs that write documents from saved runs, such as scripts/figures. */
export { figureName } from './figures.ts'
export { digits } from './numbers.ts'
export { copiesFigures } from './report/copies-figures.ts'
export { runOf } from './run.ts'
export { reportIn } from './saved.ts'
export { compareCommon, median } from './statistics.ts'
export { exact, markdownTable, roundsOf, scenarioTable } from './tables.ts'
