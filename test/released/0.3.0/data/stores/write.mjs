// Journals, snapshots, backups, elections, quorum devices, kept changes and histories, as in the release before.
import { mkdirSync } from 'node:fs'

mkdirSync('exported')
await import('../../../0.2.0/data/write.mjs')
