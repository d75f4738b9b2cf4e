/** The audit log. */
import type { LabPart } from '../../../lab/part.ts'
import { auditSchema } from './options.ts'

declare module '../../../node/config/schema.ts' {
  interface PartKeys {
    audit: typeof auditSchema
  }
}

declare module '../../../node/services/declaration.ts' {
  interface ObservedNode {
    readonly config: {
      readonly audit?: { readonly directory: string; readonly whenFull: 'refuse' | 'continue' } | undefined
    }
  }
}

export const auditPart: LabPart = {
  name: 'audit',
  order: 20,
  keys: { audit: auditSchema },
  keysBefore: 'services',
  check({ audit, trust }, say) {
    if (audit !== undefined && trust === undefined)
      say(['audit'], "the log is signed with the node's certificate: add trust: {root, certificate, key}")
  },
  effects: { writes: ['audit.directory'] },
}
