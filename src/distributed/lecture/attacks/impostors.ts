/** Attacks in which a caller or a server is not the one that it claims to be. */
import { delay } from '../../../stack/base/delay.ts'
import { setTrust, trustOf } from '../../../stack/transport/trust.ts'
import { parseCertificate } from '../../trust/certificates/certificate.ts'
import { HeldCredentials } from '../../trust/certificates/held-credentials.ts'
import { certifiedKeyOf, issueKey, type KeyHolder, makeRoot } from '../../trust/certificates/issue.ts'
import { newKey, publicKeyOf } from '../../trust/certificates/keys.ts'
import { enableTrust, type TlsTrust } from '../../trust/tls/enable.ts'
import type { SceneNode } from '../fallacies/scene.ts'
import { type Attack, type AttackOutcome, ORDER, pay, payTheBaker, withBank } from './bank.ts'

const THEFT = 'pay 9000 to mallory; PIN 4711'
/** Time until a retired machine is switched on again, in ms. */
const RETIRED_MS = 15 * 60_000

/** The roots that a node trusts, as PEM; null without `trust`. */
const trustedRoots = ({ runtime }: SceneNode): string | null =>
  (trustOf(runtime) as TlsTrust | null)?.credentials.roots ?? null

/** Lets a node use TLS with another key while `action` runs. */
async function usingKey<T>(node: SceneNode, holder: KeyHolder, roots: string, action: () => Promise<T>) {
  const { runtime } = node
  const former = trustOf(runtime)
  enableTrust(runtime, new HeldCredentials({ roots, own: certifiedKeyOf(holder), wallMs: runtime.wallMs }))
  try {
    return await action()
  } finally {
    setTrust(runtime, former)
  }
}

const toOutcome = (refusal: string | null): AttackOutcome => ({
  succeeded: refusal === null,
  text: refusal ?? 'the bank paid 9000 to her',
})

/** A certificate with all the right names, from an authority that the attacker has just made up. */
function forgeCertificate({ runtime }: SceneNode, name: string, address: string): KeyHolder {
  const options = { nowMs: runtime.wallMs(), random: runtime.identity, keyType: 'ed25519' } as const
  return issueKey(makeRoot('honest root', options), { kind: 'node', name, names: [name, address] }, options)
}

export const manInTheMiddle: Attack = {
  plan: "takes the bank's address, and changes the order that she gets",
  async play({ nodes: [client, attacker, bank], addresses, takeAddress }) {
    const address = addresses[2]!
    const roots = trustedRoots(client)
    const release = takeAddress(address)
    const intercept = () =>
      withBank(attacker, async orders => ({ refusal: await pay(client, address, ORDER), orders }))
    const { refusal, orders } = await (roots === null
      ? intercept()
      : usingKey(attacker, forgeCertificate(attacker, bank.name, address), roots, intercept)
    ).finally(release)
    if (refusal !== null) return toOutcome(refusal)
    const changed = orders[0]!.replace('10 to the baker', '9000 to mallory')
    return withBank(bank, async () => toOutcome(await pay(attacker, address, changed)))
  },
}

export const expiredCertificate: Attack = {
  plan: "finds the client's machine in the rubbish, and switches it on after 15 minutes",
  play: scene =>
    withBank(scene.nodes[2], async () => {
      const [client] = scene.nodes
      await payTheBaker(scene)
      await delay(client.runtime, RETIRED_MS)
      return toOutcome(await pay(client, scene.addresses[2]!, THEFT))
    }),
}

/** A copy of a ticket in which the thief's public key stands in place of the owner's. */
function withOwnKey({ key, chain: [ticket, ...authorities] }: KeyHolder): KeyHolder {
  const publicBytes = (of: KeyHolder['key']) => publicKeyOf(of).export({ type: 'spki', format: 'der' })
  const own = newKey('ed25519')
  const der = Buffer.from(ticket!.der)
  publicBytes(own).copy(der, der.indexOf(publicBytes(key)))
  return { key: own, chain: [parseCertificate(der, 'the copy'), ...authorities] }
}

export const stolenTicket: Attack = {
  plan: "copies the client's ticket, and shows it as her own",
  play: scene =>
    withBank(scene.nodes[2], async () => {
      const [client, attacker] = scene.nodes
      const steal = () => pay(attacker, scene.addresses[2]!, THEFT)
      const roots = trustedRoots(client)
      // Without trust the only ticket is the PIN, which works for any caller.
      if (roots === null) return toOutcome(await payTheBaker(scene).then(steal))
      const ticket = scene.certify({ kind: 'person', name: client.name })
      await usingKey(client, ticket, roots, () => payTheBaker(scene))
      return toOutcome(await usingKey(attacker, withOwnKey(ticket), roots, steal))
    }),
}
