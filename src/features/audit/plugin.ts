/** The audit log. */

import type { LabPlugin } from '../../lab/plugin.ts'
import { StackError } from '../../stack/base/errors.ts'
import { auditInNode, auditLogOf } from './in-node.ts'
import { auditSchema } from './options.ts'

declare module '../../node/config/schema.ts' {
  interface PluginKeys {
    audit: typeof auditSchema
  }
}

export type * from './lab/in-lab.ts'

export const auditPlugin: LabPlugin = {
  name: 'audit',
  order: 20,
  ...auditInNode,
  keys: { audit: auditSchema },
  keysBefore: 'services',
  check({ audit, trust }, say) {
    if (audit !== undefined && trust === undefined)
      say(['audit'], "the log is signed with the node's certificate: add trust: {root, certificate, key}")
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
}
