/** The key `audit` of node files. */
import * as v from 'valibot'
import { directoryOption, size, wholeNumber } from '../../node/services/options.ts'

export const auditSchema = v.pipe(
  v.strictObject({
    directory: directoryOption('Directory of the log, relative to this file. It is created if missing'),
    fileBytes: v.pipe(
      v.optional(size(4_096, 256 * 1024 * 1024), '16MiB'),
      v.description('File size at which the log is rotated, from 4KiB to 256MiB (16MiB)'),
    ),
    files: v.pipe(
      v.optional(wholeNumber(2, 65_536), 64),
      v.description('Number of files that are kept (64)'),
    ),
    requireSigned: v.pipe(
      v.optional(v.boolean(), false),
      v.description('Refuse changes at the control port that a logged-in user has not signed'),
    ),
    whenFull: v.pipe(
      v.optional(v.picklist(['refuse', 'continue'], 'must be refuse or continue'), 'refuse'),
      v.description(
        'Action if an entry cannot be written. refuse rejects the change. continue allows the change ' +
          'and counts the entry as lost',
      ),
    ),
  }),
  v.description(
    'A signed audit log of changes to the store, jobs and modules, and of changes through the control ' +
      'port. The node needs the setting trust',
  ),
)

export type AuditConfig = v.InferOutput<typeof auditSchema>
