/// <reference types="node" preserve="true" />
export { type Finding, RECOVERY_CASES, type RecoveryCase, type RecoveryId } from './cases.ts'
export type { Entry } from './entries.ts'
export type { Vote } from './header.ts'
export { Journal, type JournalOptions } from './journal.ts'
export type { SnapshotInfo, SnapshotParts } from './snapshot.ts'
