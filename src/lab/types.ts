/** The types that other folders use without the code behind them. */
export type { LabActions } from './file/actions.ts'
export type { Complain, LabKeyPath } from './file/complaints.ts'
export type { LabReading, NodeKeys } from './file/part-settings.ts'
export type { PartActions } from './file/topology.ts'
export type { LabNews, LiveLab } from './lab-port.ts'
export type { InLab, LabPart } from './part.ts'
export type { LifeListener, Supervisor, SupervisorPlace } from './supervised.ts'
