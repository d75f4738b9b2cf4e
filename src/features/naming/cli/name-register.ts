/** `putnext name register`: registers an external service by name and runs health checks on it. */

import { setTimeout as delay } from 'node:timers/promises'
import type { ControlClient } from '../../../node/control/client.ts'
import { addressesOfHost } from '../../../stack/base/address/hosts.ts'
import type { StackError } from '../../../stack/base/errors.ts'
import { spawnPiped, whenClosed } from '../../../stack/host/process/pipes.ts'
import { sendSignal } from '../../../stack/host/process/processes.ts'
import { splitKeyValue } from '../../../tools/cli/arguments.ts'
import type { CommandRun } from '../../../tools/cli/command.ts'
import { UsageError } from '../../../tools/cli/exit-codes.ts'
import { nodeClient } from '../../../tools/cli/remote/node-target.ts'
import { healthText } from '../../shared/cli/health-text.ts'
import { nodeExitSignal } from '../../shared/cli/remote/node-exit.ts'
import { namesStore, openNames } from './name-store.ts'

const INTERVAL_MS = 5_000
/** Timeout of a health check, in ms. */
const CHECK_MS = 5_000

export const nameRegister: CommandRun = async invocation => {
  const { args, out, signal } = invocation
  const [node, service, addresses] = [args.required('NODE'), args.required('SERVICE'), args.list('ADDRESS')]
  const port = args.number('at')
  if (port === undefined) throw new UsageError('the port of the service is missing', 'add --at PORT')
  const text = Object.fromEntries(args.strings('text').map(pair => splitKeyValue(pair)))
  const protocol = args.flag('udp') ? 'udp' : 'tcp'
  await out.beginDaemon()
  const client = nodeClient(invocation)
  const command = args.string('check')
  const check =
    command !== undefined
      ? () => succeeds(command, signal)
      : () => (protocol === 'udp' ? Promise.resolve(true) : isReachable(client, addresses[0]!, port))
  // Query the status to fail fast if there is no store. A registration would wait for the store.
  await (await namesStore(invocation)).api.status()
  let health: 'well' | 'ill' = (await check()) ? 'well' : 'ill'
  const names = await openNames(invocation, { onEvent: (_, __, event) => out.note(event) })
  const finished = new AbortController()
  const disconnected = nodeExitSignal(client, finished.signal)
  try {
    const registration = await names.register(service, {
      name: args.string('name') ?? node.replace(/^.*\//, ''),
      addresses,
      port,
      protocol,
      text,
      health,
      weight: args.number('weight') ?? 1,
      priority: args.number('priority') ?? 0,
    })
    const { name } = registration.instance
    out.record({ service, name, health }, `${service}/${name} is registered, and ${healthText(health)}`)
    if (addressesOfHost((await client.status()).hosts ?? {}, service).length > 0)
      out.note(`${service} is also a host, which hides the service in DNS: give the service another name`)
    const end = AbortSignal.any([signal, registration.signal, disconnected])
    while (!end.aborted) {
      await pause(args.number('every') ?? INTERVAL_MS, end)
      if (end.aborted) break
      const now = (await check()) ? 'well' : 'ill'
      // A check that fails while the node restarts says nothing about the service's health.
      if (now === health || end.aborted || !(await client.isRunning())) continue
      health = now
      const late = await registration.update({ health }).catch((error: StackError) => {
        if (!error.mayHaveRun) throw error
        return error
      })
      if (late !== undefined) out.note(`${late.message}; ${late.hint}`)
      out.record({ service, name, health }, `${service}/${name} is ${healthText(health)}`)
    }
    if (signal.aborted) return
    disconnected.throwIfAborted()
    registration.signal.throwIfAborted()
  } finally {
    finished.abort()
    await names.close()
  }
}

/** Runs a check command. On timeout, kills it with all its child processes. */
async function succeeds(command: string, interrupt: AbortSignal): Promise<boolean> {
  const check = spawnPiped('sh', ['-c', command], { detached: true })
  const { child, stdout, stderr } = check
  const end = (): void => {
    if (child.pid !== undefined) sendSignal(-child.pid, 'SIGKILL')
    for (const output of [stdout, stderr]) output.destroy()
  }
  const timer = setTimeout(end, CHECK_MS)
  interrupt.addEventListener('abort', end)
  for (const output of [stdout, stderr]) output.resume()
  const [code] = await whenClosed(check).catch(() => [null])
  clearTimeout(timer)
  interrupt.removeEventListener('abort', end)
  return code === 0
}

/** Whether the node can connect to that address and port. */
async function isReachable(client: ControlClient, to: string, toPort: number): Promise<boolean> {
  try {
    const { socket } = await client.openStream({ to, toPort, timeoutMs: CHECK_MS })
    socket.destroy()
    return true
  } catch {
    return false
  }
}

const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  delay(ms, undefined, { signal }).catch(() => {})
