/** Congestion controls on a shared bottleneck, in virtual time. */
export * from './compare.ts'
export { congestionCompliance } from './compliance.ts'
export { type FlowsOptions, type MeasuredFlow, runFlows } from './flows.ts'
export { type ControlChoice, controlName, jainIndex } from './run.ts'
