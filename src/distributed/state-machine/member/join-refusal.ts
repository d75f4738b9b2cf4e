/** Whether a node may join a group. */
import { type RpcCaller, RpcError } from '../../rpc/index.ts'
import type { Applier } from '../applier.ts'
import { MachineV1Client } from '../machine-types.ts'
import { describeMember } from '../refusal.ts'

/** So many characters of a name fit into a refusal, if they are ASCII. */
const NAME_SHOWN = 36

/**
 * @param applier - the leader's
 * @returns the refusal for a node that runs something else, or less than the group does. It has at most 64 bytes
 */
export async function joinRefusalOf(rpc: RpcCaller, name: string, applier?: Applier): Promise<string | null> {
  try {
    await describeMember(rpc, name)
  } catch (error) {
    if (error instanceof RpcError) throw error
    return `no member of ${name} runs there`
  }
  if (applier === undefined || applier.format === 1 || applier.version === 0) return null
  const { format, commands } = applier.capabilities
  const reply = await new MachineV1Client(rpc).capabilities(applier.version).catch(error => {
    if (error instanceof RpcError && error.status === 'PROC_UNAVAIL') return null
    throw error
  })
  if (reply === null || reply.format < format) return 'its release of Putnext is older than the group needs'
  const missing = reply.canRun ? commands.find(command => !reply.commands.includes(command)) : undefined
  if (missing === undefined) return null
  return `its code lacks the command ${missing.replace(/[^ -~]/g, '?').slice(0, NAME_SHOWN)}`
}
