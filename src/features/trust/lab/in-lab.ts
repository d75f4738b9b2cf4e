/** Trust in labs: each node gets a certificate of the lab's own authority at each start. */
import * as v from 'valibot'
import type { InprocCertifier, LabCertifier, LabHooks } from '../../../lab/lab-feature.ts'
import type { RunningNodes } from '../../../lab/player/player.ts'
import type { ProductConfig, ProductLabNode, ProductTopology } from '../../shared/product-types.ts'
import type { LabAuthority } from './lab-authority.ts'
import { installAuthority, joinedTrust, withLabAuthority } from './lab-renewal.ts'
import { installTrust, type LabWithTrust, labTrustSchema } from './lab-trust.ts'

interface AuthorityCertifier extends InprocCertifier {
  readonly authority?: LabAuthority | null
}

/** Returns the CA of a lab in one process; null for a lab without `trust`. */
export const labAuthorityOf = (
  lab: RunningNodes & { readonly certifier?: AuthorityCertifier | undefined },
): LabAuthority | null => lab.certifier?.authority ?? null

export type * from './lab-trust.ts'

const trustKey = (keysBefore: string, text: string) => ({
  keys: { trust: v.pipe(labTrustSchema, v.description(text)) },
  keysBefore,
})

const certifier: LabCertifier = {
  certifies: (node: ProductLabNode) => node.trust !== undefined,

  async inNamespace(features, node: ProductLabNode, topology, files) {
    if (node.trust === undefined) return joinedTrust(node, files.socket(node.name))
    // A running node notices the new files by itself.
    const { writeLabCertificate } = await import('./lab-authority.ts')
    writeLabCertificate(features, files, topology, node)
    const { allow, plain, authority } = node.trust
    return {
      trust: { ...files.trustFiles(node.name), allow, plain, authority },
      ...withLabAuthority(node, () => ({ directory: files.trust })),
    }
  },

  async beforeMachines(features, topology: ProductTopology, files) {
    if (topology.nodes.every(({ trust }) => trust === undefined)) return
    const { LabAuthority } = await import('./lab-authority.ts')
    new LabAuthority(features, topology).save(files)
  },

  async inProcess(features, topology: ProductTopology, virtualMs): Promise<AuthorityCertifier> {
    const authority = topology.nodes.some(({ trust }) => trust !== undefined)
      ? new (await import('./lab-authority.ts')).LabAuthority(features, topology, virtualMs)
      : null
    return {
      authority,
      keysOf(node: ProductLabNode, { control, folder }) {
        if (authority === null || node.trust === undefined) return joinedTrust(node, control)
        const signer = () => ({ ...authority.signer, directory: folder(virtualMs ? 'authority' : 'trust') })
        return { trust: authority.configOf(node), ...withLabAuthority(node, signer) }
      },
      onUp: files => authority?.save(files),
    }
  },
}

export const trustInLab: LabHooks<LabWithTrust> = {
  labKeys: trustKey(
    'addressing',
    "Gives every node a certificate from the lab's own CA. Write true, or {allow, lifetime}",
  ),
  labNodeKeys: {
    ...trustKey('ports', "Changes the lab's trust for this node; false: the node gets no certificate"),
    actOn: 'stacks and kernel hosts',
  },
  placeInLab: (nodes, file) => installAuthority(installTrust(nodes, file), file.complain),
  // Some services check whether their node has `trust`. The real files replace these when the node starts.
  inNodeFile: ({ trust }: ProductLabNode) =>
    trust && { trust: { root: 'root', certificate: 'certificate', key: 'key' } },
  inLabTrial: ({ trust, ...config }: ProductConfig) =>
    trust ? { ...config, services: { ...config.services, authority: null } } : config,
  certifier,
}
