/** Reads the options of `putnext exec`. It loads a node's code only for those that need it. */

import type { NetworkPlan } from '../../../node/gateway/network/open-network.ts'
import { readAllowed } from '../../../node/gateway/rules/rules-file.ts'
import { isPort } from '../../../stack/base/address/hosts.ts'
import { checkWritable } from '../../../stack/host/file/write-file.ts'
import type { Invocation } from '../command.ts'
import { UsageError } from '../exit-codes.ts'

const LIST_FILE = 'putnext-allow.txt'

export interface ExecPlan {
  readonly options: NetworkPlan
  readonly listFile: string | undefined
  /** The node's start can fail by an option, or events need it on time, so the program waits for it. */
  readonly isNodeFirst: boolean
}

function readPort(text: string): number {
  if (/^[1-9]\d*$/.test(text) && isPort(Number(text))) return Number(text)
  throw new UsageError(`--host-port: "${text}" is not a port from 1 to 65535`)
}

function checkOutput(file: string | undefined): void {
  if (file === undefined) return
  if (file === '-' || file === '') throw new UsageError('stdout belongs to the program', 'name a file')
  checkWritable(file)
}

export async function planExec(invocation: Invocation): Promise<ExecPlan> {
  const { args } = invocation
  if (args.rest.length === 0)
    throw new UsageError('the command is missing', 'write: putnext exec -- curl https://example.org')
  const listFile = args.string('list-file') ?? (args.flag('list') ? LIST_FILE : undefined)
  checkOutput(listFile)
  checkOutput(args.string('write'))
  const [allow, impair] = [args.strings('allow'), args.strings('impair')]
  const options: NetworkPlan = {
    subnets: args.strings('subnet'),
    hostPorts: args.strings('host-port').map(readPort),
    allow: allow.length === 0 ? undefined : readAllowed(allow),
    skipsList: listFile === undefined,
    impair: impair.length === 0 ? undefined : impair,
  }
  const isNodeFirst =
    ['connect', 'write', 'node', 'name'].some(name => args.string(name) !== undefined) ||
    ['module', 'publish', 'event', 'limit'].some(name => args.strings(name).length > 0)
  if (!isNodeFirst) return { options, listFile, isNodeFirst }
  const { readNodeOptions } = await import('./exec-node.ts')
  return { options: { ...options, ...(await readNodeOptions(invocation)) }, listFile, isNodeFirst }
}
