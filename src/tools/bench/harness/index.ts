/** The tools with which a benchmark sets up, runs and sums up its arms. */
export {
  type Arm,
  type ArmProcess,
  type LoadTimes,
  limitMsOf,
  PATIENCE_MS,
  timesOf,
  warmed,
} from './harness.ts'
export { unlessStarved } from './loads.ts'
export {
  ensurePair,
  LEFT_STACK,
  pairStack,
  RIGHT_KERNEL,
  RIGHT_STACK,
  receiveAtEnd,
  tuneKernel,
} from './network.ts'
export {
  atEnd,
  buildPeers,
  FAR,
  NEAR,
  outputIn,
  type PeerSite,
  peerPath,
  runPeer,
  spawnIn,
  TUN,
} from './peers.ts'
export type { End } from './placement.ts'
export { endChild, LoggingProcess, MeasuringProcess, NodeProcess, PeerProcess } from './processes.ts'
export type { OnProgress } from './progress.ts'
export { type BenchRequirement, once } from './requirements.ts'
export {
  type BenchScenario,
  chooseScenarios,
  type Measured,
  reportScenarios,
  runScenarios,
  type ScenarioOptions,
  type ScenarioReport,
  type SuiteReport,
} from './scenario-run.ts'
export { type BenchSite, requirePrivileges } from './site.ts'
export { median, summarizeSamples } from './statistics.ts'
