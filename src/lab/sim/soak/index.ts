/** Random scenarios for TCP, and their runs. */
export { type SoakResult, soak } from './run.ts'
export { drawScenario, type Scenario } from './scenario.ts'
