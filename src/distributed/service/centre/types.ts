/** The types that other folders use without the code behind them. */
export type { ChangeAnswer, NodeProgress } from './config/part.ts'
export type { QUERIES } from './config/queries.ts'
export type { PackageStatus, UpgradeStarted, UpgradeStatus, UpgradeSummary } from './upgrade/answers.ts'
