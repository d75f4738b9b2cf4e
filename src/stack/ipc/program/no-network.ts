/** Explains why a child that is not Node.js has failed in the closed network of `putnext run` or of a job. */
import type { ChildProcess } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { hostProxyPath } from '../../host/host-proxy.ts'
import { log } from './log.ts'

const ADVICE =
  'a child process tried to use the network, but only Node.js programs go through the node. ' +
  'Run it with "putnext socks", or add --host-network to "putnext run" or "job submit" to give it this machine\'s network'

/** How often the kernel has found no route in this network. The sockets of Node.js do not ask it. */
function noRouteCount(): number {
  try {
    const [names, values] = readFileSync('/proc/net/snmp', 'latin1').split('\n', 2)
    return Number(values!.split(' ')[names!.split(' ').indexOf('OutNoRoutes')])
  } catch {
    return 0
  }
}

/** @returns a function to call with each child */
export function explainNoNetwork(): (child: ChildProcess) => void {
  if (hostProxyPath() === undefined) return () => {}
  const before = noRouteCount()
  let isReported = false
  const onExit = (code: number | null): void => {
    if (isReported || code === 0 || !(noRouteCount() > before)) return
    isReported = true
    log(ADVICE)
  }
  // A child of `spawnSync` is not reported, and usually takes its parent with it.
  process.on('exit', onExit)
  return child => void child.once('exit', onExit)
}
