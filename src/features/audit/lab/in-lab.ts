/** The key `audit` of lab files. */

import * as v from 'valibot'
import type { LabHooks } from '../../../lab/lab-feature.ts'
import type { LabInput } from '../../../lab/topology/schema.ts'
import type { ProductConfig, ProductLabNode } from '../../shared/product-types.ts'
import { type AuditConfig, auditSchema } from '../options.ts'

interface LabWithAudit extends LabInput {
  readonly audit?: AuditConfig | undefined
}

const labAuditSchema = v.pipe(
  auditSchema,
  v.description('As in a node file, for every stack that has a certificate. Each log is in DIRECTORY/NODE'),
)

export const auditInLab: LabHooks<LabWithAudit> = {
  labKeys: { keys: { audit: labAuditSchema }, keysBefore: 'addressing' },
  placeInLab(nodes, { input: { audit }, complain, dataPathOf }) {
    if (audit === undefined) return nodes
    const signing = nodes.filter(({ kind, trust }: ProductLabNode) => kind === 'stack' && trust !== undefined)
    if (signing.length === 0)
      complain(
        ['audit'],
        'a log is signed with the certificate of a stack: write "trust: true" into the lab file',
      )
    return nodes.map(node => {
      const directory = dataPathOf(node, audit.directory)
      return signing.includes(node) ? { ...node, audit: { ...audit, directory } } : node
    })
  },
  inNodeFile: ({ audit }: ProductLabNode) => audit && { audit },
  inLabTrial: ({ audit: _, ...config }: ProductConfig) => config,
}
