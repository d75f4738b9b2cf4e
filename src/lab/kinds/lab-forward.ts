/**
 * A local port whose traffic enters a lab at one of its nodes. A separate process relays it, so that the caller may
 * block, and may replace its timers.
 */
import { spawn } from 'node:child_process'
import { isIP, type Socket } from 'node:net'
import * as v from 'valibot'
import { checkCallOptions, optional } from '../../node/config/call-options.ts'
import type { Features } from '../../node/features.ts'
import { isPort } from '../../stack/base/address/hosts.ts'
import { StackError } from '../../stack/base/errors.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { openSocketDiag } from '../../stack/host/netlink/socket-diag.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { loadShim, type Shim } from '../../stack/host/shim.ts'
import { SOCK_DGRAM, SOCK_STREAM, type SocketCalls } from '../../stack/host/socket-calls.ts'
import { guardedServiceOf } from '../file/guarded-service.ts'
import { type ForwardPlan, SERVING } from '../forward/plan.ts'
import { readLines } from '../machines/messages.ts'
import { cannotStart } from '../netns/node-process.ts'
import { enterCommand } from '../netns/privileges.ts'
import { MARK_VARIABLE } from '../state/marks.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { Topology } from '../topology/topology.ts'
import type { LabHandle } from './lab-handle.ts'
import { addressOfNode, namedNode, socketsOf } from './lab-nodes.ts'

/** The options of a lab's `forward`. */
export interface LabForwardOptions {
  /** Default: `tcp`. */
  readonly protocol?: 'tcp' | 'udp' | undefined
}

export interface OpenForward extends AsyncDisposable {
  readonly port: number
}

const SCHEMA = optional({ protocol: v.picklist(['tcp', 'udp']) })

function refuseGuarded(features: Features, { nodes }: Topology, address: string): void {
  const owner = nodes.find(({ addresses }) => addresses.map(cidrAddress).includes(address))
  for (const { name, services } of owner === undefined ? nodes : [owner]) {
    const service = guardedServiceOf(features, services)
    if (service !== undefined)
      throw new StackError(
        'ERR_NOT_SUPPORTED',
        `a forward of UDP could let other users of this machine call the ${service} of ${name}`,
        { hint: 'use TCP or host(), or name a node without a guarded service' },
      )
  }
}

/** @throws StackError `ERR_BAD_ARGUMENT`, `ERR_NOT_FOUND`, `ERR_NOT_SUPPORTED` */
export function planForward(
  lab: LabHandle,
  from: string,
  to: string,
  port: number,
  options: LabForwardOptions = {},
): ForwardPlan {
  if (!isPort(port))
    throw new StackError('ERR_BAD_ARGUMENT', `${JSON.stringify(port)} is not a port`, {
      hint: "write forward(from, to, port), as in forward('app', 'db', 6379)",
    })
  checkCallOptions('forward', SCHEMA, options)
  const address = isIP(to) === 0 ? addressOfNode(lab.topology, to) : to
  if (options.protocol === 'udp') refuseGuarded(lab.features, lab.topology, address)
  if (namedNode(lab, from).kind === 'switch')
    throw new StackError('ERR_NOT_SUPPORTED', `${from} is a switch, which cannot call a server`)
  const namespace = lab.namespaces()?.namespacePath(from)
  return {
    protocol: options.protocol ?? 'tcp',
    from: namespace === undefined ? { control: socketsOf(lab, from, 'forward()').path } : { namespace },
    address,
    port,
    user: process.geteuid!(),
  }
}

export async function startForward(lab: LabHandle, plan: ForwardPlan): Promise<OpenForward> {
  const shim = loadShim() as Shim & SocketCalls
  const enter = enterCommand(lab.name, lab.summary().holder)
  const [program, ...words] = [
    ...enter,
    process.execPath,
    compiledFile('lab/forward.js'),
    JSON.stringify(plan),
  ]
  const env = { ...process.env, [MARK_VARIABLE]: lab.namespaces()?.site.mark }
  const name = new Int32Array(5)
  const descriptors: number[] = []
  let child: ReturnType<typeof spawn>
  try {
    const type = plan.protocol === 'tcp' ? SOCK_STREAM : SOCK_DGRAM
    descriptors.push(orThrow(shim.socketOpen(4, type, 0), 'open a socket'))
    descriptors.push(orThrow(openSocketDiag(shim), 'tell the users of local clients apart'))
    orThrow(shim.socketBind(descriptors[0]!, '127.0.0.1', 0), 'find a free port')
    shim.socketName(descriptors[0]!, 0, name)
    child = spawn(program!, words, { env, stdio: ['pipe', 'pipe', 'inherit', ...descriptors] })
  } finally {
    for (const descriptor of descriptors) shim.fdClose(descriptor)
  }
  if (child.on('error', () => {}).pid === undefined) throw cannotStart('the process of a forward')
  const exited = new Promise(resolve => child.once('exit', resolve))
  const close = async (): Promise<void> => {
    child.ref()
    child.kill('SIGKILL')
    await exited
    child.stdout!.destroy()
  }
  const { value: line = 'its process has ended' } = await readLines(child.stdout!).next()
  if (line !== SERVING) {
    await close()
    throw new StackError('ERR_HOST', `cannot forward to port ${plan.port} of ${plan.address}: ${line}`)
  }
  // As the lab itself, a forward does not keep this process alive.
  for (const handle of [child, child.stdin as Socket, child.stdout as Socket]) handle.unref()
  return { port: name[4]!, [Symbol.asyncDispose]: close }
}
