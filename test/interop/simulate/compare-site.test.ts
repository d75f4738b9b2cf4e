/** Each kind of network that a seed can choose treats a program as that network does on Linux. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { type Sim, type SimHost, simulate } from '../../../src/entry/simulate.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../../src/stack/host/testing/requirements.ts'

const PROGRAM = join(import.meta.dirname, 'compare/site.mjs')
const reason = missing('root', 'namespaces', 'ip', '::1') || missingProgram('unshare')

/** A container on a switch, on which nobody else answers. Docker's defaults allow the low ports. */
const CONTAINER = `
  ip link set lo up
  ip link add eth0 type veth peer name switch
  ip link set switch up
  ip link set eth0 up
  ip address add 10.77.0.1/16 dev eth0
  ip address add fd77::1/64 dev eth0 nodad
  echo 0 > /proc/sys/net/ipv4/ip_unprivileged_port_start
  for file in hosts resolv.conf; do mount --bind "$FILES/$file" "/etc/$file"; done
  ulimit -Sn 1024
  exec "$@"`

async function onLinux(name: string, argument: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-site-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'hosts'), '10.77.0.2 listed\nfd77::2 listed\n')
  writeFileSync(join(folder, 'resolv.conf'), 'nameserver 127.0.0.1\noptions timeout:1 attempts:1\n')
  const args = ['--net', '--mount', 'sh', '-ec', CONTAINER, 'sh', process.execPath, PROGRAM, name, argument]
  const { stdout } = await promisify(execFile)('unshare', args, { env: { ...process.env, FILES: folder } })
  return stdout.trim()
}

type Fault = (sim: Sim, a: SimHost, b: SimHost) => Promise<unknown>
const none: Fault = async () => {}
const partition: Fault = (sim, a, b) => sim.partition(a, b)

describe.skipIf(reason)(titleWithSkipReason('a host and a container', reason), () => {
  it.each<[string, string, string, number, Fault, string]>([
    ['lookup', 'unlisted', 'b', 2, partition, 'EAI_AGAIN'],
    ['resolve', 'unlisted', 'b', 2, partition, 'ETIMEOUT'],
    ['lookup', 'listed', 'b', 1, partition, 'ok'],
    ['families', 'listed', 'b', 2, none, '6,4'],
    ['connect', '10.77.0.2', 'address', 3, (_sim, _a, b) => b.powerOff(), 'EHOSTUNREACH'],
    ['listen', '80', '80', 1, none, 'ok'],
    // Node raises its soft limit of open files to the hard one.
    ['openSockets', '1500', '1500', 1, none, 'ok'],
  ])('agree on %s(%s)', async (name, real, simulated, seed, fault, outcome) => {
    const [run] = await simulate({ seeds: [seed], record: false, expect: ['unmatched'] }, async sim => {
      const [a, b] = [await sim.host('a', PROGRAM), await sim.host('b', PROGRAM)]
      const argument = simulated === 'address' ? b.address : simulated
      await fault(sim, a, b)
      return a.run(program => program[name](argument))
    })
    expect([await onLinux(name, real), run!.value]).toEqual([outcome, outcome])
  })
})
