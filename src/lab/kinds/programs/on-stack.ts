/** Starts a program on the stack of a node: in a guest, whose gateway in this process has the node's sockets. */
import { setTimeout as delay } from 'node:timers/promises'
import { EventLog } from '../../../node/base/event-log.ts'
import type { ControlClient } from '../../../node/control/client.ts'
import type { Features } from '../../../node/features.ts'
import { nodeCode } from '../../../node/gateway/network/guest-node.ts'
import { openNetwork } from '../../../node/gateway/network/open-network.ts'
import { checkRealTimers, GuestNetwork } from '../../../node/gateway/network/start-network.ts'
import { ServedPorts } from '../../../node/gateway/relay/served-ports.ts'
import type { OutsideNode } from '../../../node/gateway/relay/through-node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { enterArgv } from '../../../stack/host/enter.ts'
import type { GuestProgram } from '../../../stack/host/guest/guest.ts'
import { guestIn } from '../../../stack/host/guest/subnets.ts'
import { asUser } from '../../../stack/host/user-account.ts'
import { TIMEOUT_MS } from '../../state/marks.ts'
import type { EnrolledProgram } from '../../state/outside-programs.ts'
import type { LabProgramOptions } from './program-options.ts'
import type { StartedProgram } from './started-program.ts'

/** @param enrol - makes the program's process one that the node's faults hit */
export async function startOnStack(
  features: Features,
  control: ControlClient,
  enrol: (pid: number) => EnrolledProgram,
  command: readonly string[],
  { cwd, env, user }: LabProgramOptions,
): Promise<StartedProgram> {
  const account = user === undefined ? null : asUser(String(user))
  const [program, ...args] = [...(account === null ? [] : enterArgv(account.action)), ...command]
  checkRealTimers()
  const opened = await openNetwork(
    { through: control.path },
    async () => nodeCode(features),
    () => {},
  )
  let network: GuestNetwork
  let guest: GuestProgram
  let enrolled: EnrolledProgram
  let hasExited = false
  /** A fault ends the node and its programs within moments. Only a program that goes on lacks its network. */
  const warn = (code: string, text: string): void => {
    const emit = (): void => process.emitWarning(text, 'PutnextWarning', code)
    if (code !== 'gateway.node-gone') return emit()
    void delay(TIMEOUT_MS, undefined, { ref: false }).then(() => hasExited || emit())
  }
  try {
    network = new GuestNetwork(opened, await opened.startNode({ events: new EventLog() }), warn)
    guest = network.spawn(program!, args, {
      env: { ...process.env, ...account?.env, ...env },
      ...(cwd && { cwd }),
    })
    enrolled = enrol(guest.pid)
    void guest.exited.then(() => {
      hasExited = true
      enrolled.leave()
    })
  } catch (error) {
    await opened.close()
    throw error
  }
  const { node, gateway } = opened.running!
  const outside = gateway.parts.get('node') as OutsideNode
  const ports = new ServedPorts(node, outside, guest.pid, opened.subnets.map(guestIn))
  gateway.parts.set('served', ports)
  return {
    pid: guest.pid,
    stdin: guest.stdin!,
    stdout: guest.stdout!,
    stderr: guest.stderr!,
    exited: guest.exited.then(({ status, signal }) => ({ exitCode: status, signal })),
    wasKilledByFault: enrolled.wasKilledByFault,
    advice: null,
    verdict: () => network.verdict(),
    kill: signal => guest.kill(signal),
    listens: port => ports.serves(port),
    settle: () => ports.settle(),
    async finish() {
      ports.close()
      await network.close()
      if (network.undelivered > 0)
        throw new StackError('ERR_CONN_ABORTED', `data that ${command[0]} has sent is lost`, {
          hint: 'the other end did not read it in time; let the program wait for an answer',
        })
    },
    async end() {
      guest.kill('SIGTERM')
      // Its node may be paused.
      guest.kill('SIGCONT')
      await Promise.race([guest.exited, delay(TIMEOUT_MS, undefined, { ref: false })])
      await opened.close(TIMEOUT_MS)
    },
  }
}
