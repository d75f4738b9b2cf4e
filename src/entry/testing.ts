/// <reference types="node" preserve="true" />
/**
 * `putnext/testing` checks the rules that every module and driver must follow, with any test runner: see
 * docs/guides/write-a-module.md#test-a-module.
 *
 * It also records the operations of your clients, and checks that they were linearizable or serializable: see
 * docs/reference/formats.md#histories.
 *
 * `checkStateMachine` tests a replicated state machine: see docs/distributed/state-machine.md#test-it.
 *
 * The type `BenchArm` describes a variant for `putnext bench copies`: see
 * docs/guides/copy-avoidance.md#compare-your-own-variant.
 */

export {
  formatHistory,
  type HistoryEvent,
  type Operation,
  operationsOf,
  parseHistory,
} from '../distributed/campaign/history.ts'
export {
  COUNTER,
  findNoOrder,
  GUARDED,
  LOCK,
  REGISTER,
  type SequentialModel,
} from '../distributed/campaign/linearizable.ts'
export { type Intent, RecordedClient, Recorder } from '../distributed/campaign/recorder.ts'
export { type Disorder, findDisorder, type Step } from '../distributed/campaign/serializable.ts'
export type { StateMachineArguments } from '../distributed/state-machine/check/options.ts'
export {
  type ControlComparison,
  type ControlComparisonOptions,
  compareCongestionControls,
} from '../lab/sim/share/compare.ts'
export { congestionCompliance } from '../lab/sim/share/compliance.ts'
export { type FlowsOptions, type MeasuredFlow, runFlows } from '../lab/sim/share/flows.ts'
export { type LinkComplianceOptions, linkCompliance } from '../lab/sim/testing/link-compliance.ts'
export { protocolCompliance } from '../lab/sim/testing/protocol-compliance.ts'
export { queueCompliance } from '../lab/sim/testing/queue-compliance.ts'
export { transportCompliance } from '../lab/sim/testing/transport-compliance.ts'
export { type ComplianceCase, moduleCompliance } from '../stack/checks/testing/compliance.ts'
export type { Bench, Check, ComplianceOptions, Direction } from '../stack/checks/testing/compliance-bench.ts'
export {
  type DriverComplianceOptions,
  type DriverUnderTest,
  driverCompliance,
} from '../stack/checks/testing/driver-compliance.ts'
export { chainOf, flat } from '../stack/checks/testing/messages.ts'
export { numberedPacket, packetNumber } from '../stack/checks/testing/packets.ts'
export {
  insertBetween,
  makeRig,
  PROBE_HIWAT,
  PROBE_LOWAT,
  Probe,
  pushProbe,
  type Rig,
} from '../stack/checks/testing/probe.ts'
export {
  makeTestRuntime,
  type TestRuntime,
  type TestRuntimeOptions,
} from '../stack/checks/testing/runtime.ts'
export type { BenchArm } from '../tools/bench/copies/arm-format.ts'
export { checkStateMachine } from './distributed/check-state-machine.ts'
