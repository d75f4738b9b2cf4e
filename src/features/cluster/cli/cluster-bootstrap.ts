/** Checks whether nodes can share a store. */

import { STORE_GROUP } from '../../../distributed/store/protocol/group-wording.ts'
import { MemberStage, type MembersReply } from '../../../distributed/store/protocol/store-types.ts'
import { StackError } from '../../../stack/base/errors.ts'

/**
 * Checks that a node is still waiting to join a store.
 * @param first - the node that would found the store
 * @throws StackError `ERR_NOT_SUPPORTED` if `node` has a standalone store, `ERR_ALREADY` if it already shares a store
 */
export function checkAwaitsJoin(
  node: string,
  { stage }: MembersReply,
  first: string,
  wording = STORE_GROUP,
): void {
  if (stage === MemberStage.ALONE) throw standaloneError(node)
  if (stage === MemberStage.WAITING) return
  const hint =
    node === first
      ? `${wording.command('add', node, 'NEW')} adds a node to that ${wording.noun}`
      : `to join it, type ${wording.command('add', node, first)}; or stop ${node}, remove its directory, if its data may be deleted, and start it again`
  throw new StackError(
    'ERR_ALREADY',
    `${node} belongs to a ${wording.noun} already; no ${wording.noun} was bootstrapped`,
    {
      hint,
    },
  )
}

/** @throws StackError `ERR_BAD_ARGUMENT` if this node, or another with the same name, was already listed */
export function checkIsNew(
  node: string,
  reported: MembersReply,
  before: readonly MembersReply[],
  wording = STORE_GROUP,
): void {
  const same = before.find(({ name }) => name === reported.name)
  if (same === undefined) return
  if (same.self === reported.self)
    throw new StackError('ERR_BAD_ARGUMENT', `${node} is named twice; no ${wording.noun} was bootstrapped`, {
      hint: 'name each node once',
    })
  throw new StackError(
    'ERR_BAD_ARGUMENT',
    `two of these nodes call their ${wording.noun} "${reported.name}"`,
    {
      hint: `give ${node} another "name" in ${wording.configKey}, and start it again`,
    },
  )
}

/** @throws StackError `ERR_NOT_SUPPORTED` if the node has only its own loopback, where others would reach themselves */
export function checkHasAddress(node: string, { address }: MembersReply): void {
  if (address !== '127.0.0.1') return
  throw new StackError('ERR_NOT_SUPPORTED', `${node} has no address at which other members can reach it`, {
    hint: 'give it a link with an address, and start it again: "kernel: true" serves only clients',
  })
}

export const standaloneError = (node: string): StackError =>
  new StackError('ERR_NOT_SUPPORTED', `${node} has a store that is not replicated`, {
    hint: 'write "replicated: true" and a new directory in services.store of its configuration, and start it again',
  })

/** Advice on the failures that a store with a leader tolerates; null if there is nothing to improve. */
export function toleranceAdvice(
  { members, witness, witnessSilent }: MembersReply,
  wording = STORE_GROUP,
): string | null {
  const voters = members.filter(({ votes }) => votes)
  const unresponsive = voters.filter(one => one.silent).map(({ name }) => name)
  if (unresponsive.length === 0) return votesAdvice(voters.length, witness !== '', wording)
  const needed =
    witness === '' || witnessSilent ? Math.floor(voters.length / 2) + 1 : Math.ceil(voters.length / 2)
  const spare = voters.length - unresponsive.length - needed
  const [does, it] = unresponsive.length === 1 ? ['does', 'it'] : ['do', 'them']
  const effect = spare > 0 ? `tolerates the loss of only ${spare} more` : 'stops if one more is down'
  return `${unresponsive.join(' and ')} ${does} not answer, so ${wording.theGroup} of ${voters.length} members ${effect}. Start ${it}, or remove ${it} with ${wording.command('remove')}`
}

/** Advice if the number of votes is even without a quorum device, or odd with a quorum device. Otherwise null. */
export function votesAdvice(votes: number, hasDevice: boolean, wording = STORE_GROUP): string | null {
  if (votes % 2 === 1 && hasDevice)
    return `a ${wording.noun} with ${votes === 1 ? 'one member' : `${votes} members`} does not need its quorum device, which helps only with an even number of members. ${wording.command('witness', 'NODE', 'none')} removes it`
  if (votes % 2 === 1 || votes === 0 || hasDevice) return null
  const more = `add a member, or a quorum device with ${wording.command('witness')}`
  if (votes === 2)
    return `a ${wording.noun} with two members stops if either is down. To tolerate one failure, ${more}`
  const down = votes / 2 - 1
  return `${votes} members tolerate the loss of ${down}, the same as ${votes - 1} members. To tolerate the loss of ${down + 1}, ${more}`
}
