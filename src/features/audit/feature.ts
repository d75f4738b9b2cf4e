/** The audit log. */

import { StackError } from '../../stack/base/errors.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductConfig } from '../shared/product-types.ts'
import { auditInNode, auditLogOf } from './in-node.ts'
import { auditInLab } from './lab/in-lab.ts'
import { auditSchema } from './options.ts'

export const auditFeature: ProductFeature = {
  name: 'audit',
  ...auditInNode,
  keys: { audit: auditSchema },
  keysBefore: 'services',
  check({ audit, trust }: ProductConfig, report) {
    if (audit !== undefined && trust === undefined)
      report(['audit'], "the log is signed with the node's certificate: add trust: {root, certificate, key}")
  },
  effects: { writes: ['audit.directory'] },
  routes: [
    {
      method: 'GET',
      path: '/audit',
      summary: 'the last entry of the audit log, and the names that a signed request needs',
      run: ({ node }) => {
        const audit = auditLogOf(node)
        if (audit !== null) return audit.status
        throw new StackError('ERR_NOT_FOUND', `${node.name} keeps no audit log`, {
          hint: 'add audit: {directory: PATH} to its file',
        })
      },
    },
  ],
  aroundChange(node, request, body, run) {
    const audit = auditLogOf(node)
    return audit === null ? run() : audit.control(request, body, run)
  },
  ...auditInLab,
  topics: { 'Control access': ['audit'] },
  commands: async () => (await import('./cli/audit-commands.ts')).AUDIT_COMMANDS,
  dryRun: async (config: ProductConfig) => ({ config, folders: { audit: config.audit?.directory } }),
}
