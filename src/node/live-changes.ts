/** To change the settings of a node that runs. */
export { applySettings, type ConfiguredParts, hasKey } from './apply-settings.ts'
export { replaceRoutes } from './network/route-changes.ts'
export { type ChangingNode, takeOver } from './take-over.ts'
