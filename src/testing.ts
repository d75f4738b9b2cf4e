/// <reference types="node" preserve="true" />
/** For tests of modules and drivers, and for checks of what a service did under faults. */
export * from './lab/sim/checkers/index.ts'
export {
  type ControlComparison,
  type ControlComparisonOptions,
  compareCongestionControls,
  congestionCompliance,
  type FlowsOptions,
  type MeasuredFlow,
  runFlows,
} from './lab/sim/share/index.ts'
export * from './lab/sim/testing/queue-compliance.ts'
export * from './lab/sim/testing/transport-compliance.ts'
export * from './stack/streams/testing/index.ts'
export type { BenchArm } from './tools/bench/copies/arm-format.ts'
