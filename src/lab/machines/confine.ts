/**
 * The first process of an agent. It opens the UDP socket in the machine's network, and starts the agent proper in PID,
 * mount and network namespaces of its own. When that agent ends, for any reason, the kernel removes the whole lab.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { networkInterfaces } from 'node:os'
import { type EnterAction, enterArgv } from '../../stack/host/enter.ts'
import { shellExitCode } from '../../stack/host/process/processes.ts'
import { MEMORY_DIRECTORY } from '../../stack/host/shared-memory.ts'
import { loadShim } from '../../stack/host/shim.ts'
import { accessForMachine, environmentInside, newUserNamespace } from '../netns/privileges.ts'
import { openTunnelSocket } from '../netns/relay.ts'

/** The agent's only argument, as JSON. Other users can read it. */
export interface AgentSettings {
  /** UDP port of the tunnels; 0 for a free one. */
  readonly port: number
  readonly silenceMs: number
  /** The machine's addresses, such as `192.0.2.1/24`. Set once the agent is confined, and can no longer see them. */
  readonly addresses?: readonly string[]
}

/** The descriptors that the confined agent inherits. */
export const TUNNEL_FD = 3
/** A pipe that closes when the first process ends. */
export const PARENT_FD = 4

/** @returns the exit code of the confined agent */
export async function runConfined(program: string, settings: AgentSettings): Promise<number> {
  const apart: EnterAction[] =
    accessForMachine().mode === 'direct' ? [['mounts'], ['network']] : newUserNamespace()
  const [helper, ...words] = enterArgv(...apart, ['processes'], ['scratch', MEMORY_DIRECTORY])
  const { fd, port } = openTunnelSocket(loadShim(), settings.port)
  const addresses = Object.values(networkInterfaces()).flatMap(
    all => all?.flatMap(({ cidr }) => cidr ?? []) ?? [],
  )
  const agent = [process.execPath, program, JSON.stringify({ ...settings, port, addresses })]
  const child = spawn(helper, [...words, ...agent], {
    stdio: ['inherit', 'inherit', 'inherit', fd, 'pipe'],
    env: environmentInside(`${MEMORY_DIRECTORY}/putnext`),
  })
  const [code, signal] = await once(child, 'exit')
  return shellExitCode(code, signal)
}
