/** The types that other folders use without the code behind them. */
export type { Attack, AttackOutcome, AttackScene } from './attacks/bank.ts'
export type { ElectionServer } from './election/server.ts'
export type { Ending, Scene } from './fallacies/scene.ts'
