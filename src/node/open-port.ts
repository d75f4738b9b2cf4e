/** Opens a node's port for programs in other processes. */

import { StackError } from '../stack/base/errors.ts'
import type { SharedMemory } from '../stack/host/shared-memory.ts'
import { IpcPort, type IpcPortOptions } from '../stack/ipc/node/port.ts'
import type { SocketHost } from '../stack/socket/host.ts'
import { defaultPortPath } from './base/state-dir.ts'
import type { NodeLoop } from './loop/loop.ts'
import type { Processors } from './tasks/tasks.ts'

interface PortOwner extends Required<Pick<SocketHost, 'findName'>> {
  readonly name: string
  readonly loop: NodeLoop
  readonly processors: Processors | null
}

/** @param memory - the shared memory behind the node's arena, if it has any */
export async function openPort(
  owner: PortOwner,
  version: string,
  memory: SharedMemory | null,
  options: IpcPortOptions & { readonly mapped: boolean },
): Promise<IpcPort> {
  const { name, loop, processors } = owner
  const { runtime, shim, arenaId, pollers } = loop
  const path = options.path === '' ? defaultPortPath(name) : options.path
  if (options.mapped && memory === null)
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      'a node whose memory is given to it cannot share it with other processes',
    )
  const findName = (host: string, family: 0 | 4 | 6) => owner.findName(host, family)
  const several = processors && (await import('./processors/shares.ts'))
  // The others come first, since a program may be sent to them as soon as this port is open.
  await several?.openOtherPorts(processors!, path)
  const placement = several?.sharePlacement(processors!, path)
  return IpcPort.open(
    { name, version, runtime, shim, arenaId, run: () => loop.run(), pollers, findName, placement },
    { ...options, path, ...(memory === null ? {} : { memory: memory.fd }) },
  )
}
