/** The authority of a lab with `trust`. It certifies each node at each start, with all its names and addresses. */

import {
  hasAuthority,
  readAuthority,
  type StoredAuthority,
  writeAuthority,
  writeKeyHolder,
} from '../../../distributed/trust/certificates/authority-files.ts'
import { certificatesPem } from '../../../distributed/trust/certificates/certificate.ts'
import {
  type CertificateSubject,
  certifiedKeyOf,
  type IssueOptions,
  issueKey,
  type KeyHolder,
  makeAuthority,
  makeRoot,
} from '../../../distributed/trust/certificates/issue.ts'
import { isCertifiable } from '../../../distributed/trust/certificates/names.ts'
import { announcedAddresses, type CertifierFiles } from '../../../lab/lab-feature.ts'
import { knownLabs, LabDirectory } from '../../../lab/state/lab-directory.ts'
import { cidrAddress } from '../../../lab/topology/addressing.ts'
import { capabilitiesOf } from '../../../lab/topology/mode.ts'
import { type LabNode, linksOf } from '../../../lab/topology/topology.ts'
import { NoSuchLab } from '../../../node/base/find-node.ts'
import { stateDirectory } from '../../../node/base/state-dir.ts'
import type { Features } from '../../../node/features.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { HostRandom } from '../../../stack/base/host-random.ts'
import { Prng } from '../../../stack/base/prng.ts'
import { didYouMean } from '../../../stack/base/text/did-you-mean.ts'
import { servedAddresses } from '../../balancer/lab/in-lab.ts'
import type { ProductLabNode, ProductTopology } from '../../shared/product-types.ts'
import type { TrustConfig } from '../options.ts'

/** The certificate authority (CA) of a lab with `trust`. The lab's nodes accept its certificates. @sealed */
export class LabAuthority {
  private readonly features: Features
  private readonly topology: ProductTopology
  private readonly stored: StoredAuthority
  private readonly options: () => IssueOptions

  /**
   * @param virtualMs - time of day in a simulation
   * @param stored - an existing authority; a new one by default
   * @internal
   */
  constructor(
    features: Features,
    topology: ProductTopology,
    virtualMs?: () => number,
    stored?: StoredAuthority,
  ) {
    this.features = features
    this.topology = topology
    // A simulation repeats only if the certificates have the same sizes and serial numbers in each run.
    const same =
      virtualMs === undefined ? null : ({ random: new Prng(topology.seed), keyType: 'ed25519' } as const)
    this.options = () => ({ nowMs: virtualMs?.() ?? Date.now(), random: new HostRandom(), ...same })
    this.stored = stored ?? this.newAuthority()
  }

  private newAuthority(): StoredAuthority {
    const { name } = this.topology
    const root = makeRoot(`${name} root`, this.options())
    return { roots: root.chain, authority: makeAuthority(root, `${name} authority`, this.options()) }
  }

  /** Writes the CA to the folder `directory.trust`. A lab does this itself, for `putnext ca issue --lab`. */
  save(directory: CertifierFiles): void {
    writeAuthority(directory.trust, this.stored)
  }

  /** Makes a key and a certificate for a node of the lab, valid for the node's names and addresses. */
  certify(node: LabNode): KeyHolder {
    const { topology } = this
    const { name, addresses, silent = [], ports = [], services, trust }: ProductLabNode = node
    const onLinks = linksOf(topology, name).flatMap(({ ends }) => ends.filter(end => end.node === name))
    const own = [...addresses, ...silent, ...onLinks.flatMap(end => end.addresses)].map(cidrAddress)
    const isOnHost =
      ports.length > 0 || Object.values(services).some(one => typeof one === 'object' && one['kernel'])
    const forwarded = ports.map(({ address }) => address).filter(one => one !== '0.0.0.0' && one !== '::')
    const names = [
      name,
      `${name}.${topology.name}`,
      ...own,
      ...announcedAddresses(this.features, node),
      ...servedAddresses(topology, node),
      ...forwarded,
      ...(isOnHost ? LOOPBACK : []),
    ]
    const options = { ...this.options(), lifetimeMs: trust?.lifetimeMs }
    return issueKey(
      this.stored.authority,
      { kind: 'node', name, names: names.filter(isCertifiable) },
      options,
    )
  }

  /** Makes a key and a certificate for any subject, such as a user. */
  issue(subject: CertificateSubject): KeyHolder {
    return issueKey(this.stored.authority, subject, this.options())
  }

  /** The key `trust` for a node of this process, without files. @internal */
  configOf(node: ProductLabNode): TrustConfig {
    const { key, chain } = certifiedKeyOf(this.certify(node))
    return {
      root: certificatesPem(this.stored.roots),
      certificate: chain,
      key,
      allow: node.trust?.allow ?? {},
      plain: node.trust?.plain,
      authority: node.trust?.authority,
    }
  }

  /** The options of `services.authority` for a node of this process, without files. @internal */
  get signer(): { readonly certificate: string; readonly key: string } {
    const { key, chain } = certifiedKeyOf(this.stored.authority)
    return { certificate: chain, key }
  }
}

const LOOPBACK = ['localhost', '127.0.0.1', '::1']

/** Writes a node's key and certificate into its lab's directory. The first call makes the authority. */
export function writeLabCertificate(
  features: Features,
  directory: CertifierFiles,
  topology: ProductTopology,
  node: ProductLabNode,
): void {
  const stored = hasAuthority(directory.trust) ? readAuthority(directory.trust) : undefined
  const authority = new LabAuthority(features, topology, undefined, stored)
  if (stored === undefined) authority.save(directory)
  writeKeyHolder(directory.trustFiles(node.name), authority.certify(node))
}

/** @throws StackError `ERR_NOT_FOUND` */
export function readLabAuthority(
  lab: string,
  env: Readonly<Record<string, string | undefined>>,
): StoredAuthority & { readonly hasVirtualTime: boolean } {
  const state = stateDirectory(env)
  const directory = new LabDirectory(lab, state)
  if (!directory.exists)
    throw new NoSuchLab(`there is no lab ${lab}`, {
      hint:
        knownLabs(state).length === 0 ? 'start it with "putnext lab up"' : didYouMean(lab, knownLabs(state)),
    })
  if (!hasAuthority(directory.trust))
    throw new StackError('ERR_NOT_FOUND', `the lab ${lab} has no CA`, {
      hint: 'write "trust: true" into its file',
    })
  const topology = directory.readTopology()
  const hasVirtualTime = topology !== null && capabilitiesOf(topology).hasVirtualTime
  return { ...readAuthority(directory.trust), hasVirtualTime }
}
