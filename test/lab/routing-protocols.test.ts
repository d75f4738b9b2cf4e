/** The examples babel.ts and rip.ts in real time, and between BIRD's routers. test/examples simulates them. */
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { startLab } from '../../src/entry/lab.ts'
import { PACKAGE_ROOT } from '../../src/stack/host/package-path.ts'
import { missing, missingProgram, titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { createSocket } from '../../src/stack/socket/dgram/dgram.ts'
import { until } from '../support/until.ts'
import { NO_STATE, temporaryState } from './host-state.ts'

const noNamespaces = missing('shim', 'namespaces', 'tun') || missingProgram('ip')
const noBird = noNamespaces || (existsSync('/usr/sbin/bird') ? missingProgram('ping') : 'no bird2')
const FAMILIES = [4, 6] as const
const EXAMPLES = [
  {
    name: 'babel',
    protocols: { babel: { intervalCs: 25 } },
    inBird: `protocol babel {
  ipv4 { export all; };
  ipv6 { export all; };
  interface "near", "far" { type wired; hello interval 250 ms; update interval 1 s; };
}`,
  },
  {
    name: 'rip',
    protocols: { rip: { intervalMs: 400 }, ripng: { intervalMs: 400 } },
    inBird: `protocol rip { ipv4 { export all; }; interface "near", "far" { update time 1; timeout time 4; }; }
protocol rip ng { ipv6 { export all; }; interface "near", "far" { update time 1; timeout time 4; }; }`,
  },
]

const BIRD = (id: number, protocols: string): string => `router id 0.0.0.${id};
protocol device {}
protocol direct { ipv4; ipv6; interface "lo"; }
protocol kernel { ipv4 { export where source != RTS_DEVICE && net ~ 10.9.0.0/16; }; }
protocol kernel { ipv6 { export where source != RTS_DEVICE && net ~ fd09::/16; }; }
${protocols}
`

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => state.remove())

describe.concurrent.each(EXAMPLES)('$name', ({ name, protocols, inBird }) => {
  const common = { routing: 'none' as const, modules: [`${PACKAGE_ROOT}docs/examples/modules/${name}.ts`] }
  const router = { protocols }

  for (const [mode, reason] of [
    ['inproc', ''],
    ['netns', noNamespaces],
  ] as const)
    it.skipIf(reason !== '')(
      titleWithSkipReason(`goes around a cut in the mode ${mode}`, reason),
      async () => {
        const nodes = { r1: router, r2: router, r3: { ...router, services: ['echo'] } }
        await using lab = await startLab(
          { ...common, nodes, links: ['r1 -- r3', 'r1 -- r2', 'r2 -- r3'] },
          { mode },
        )
        const host = await lab.host('r1')
        async function echoes(family: 4 | 6): Promise<void> {
          let isAnswered = false
          await using socket = createSocket(host, `udp${family}`)
          socket.on('error', () => {}).on('message', () => void (isAnswered = true))
          await until(async () => {
            socket.send('hello', 7, lab.address('r3', family))
            await delay(50)
            return isAnswered
          }, `an echo over IPv${family}`)
        }
        for (const family of FAMILIES) await echoes(family)
        await lab.fault('cut r1--r3')
        for (const family of FAMILIES) await echoes(family)
      },
    )

  it.skipIf(noBird !== '')(
    titleWithSkipReason('joins two BIRD routers, and goes around a cut', noBird),
    async () => {
      const bird = (id: number) => {
        const file = join(state.path, `${name}${id}.conf`)
        writeFileSync(file, BIRD(id, inBird))
        const addresses = [`10.9.0.${id}/32`, `fd09::${id}/128`].map(one => `ip address add ${one} dev lo`)
        return {
          kind: 'linux' as const,
          exec: [...addresses, 'mkdir -p /run/bird', `/usr/sbin/bird -f -c ${file} &`],
        }
      }
      await using lab = await startLab(
        {
          ...common,
          nodes: { a: bird(1), b: bird(2), r1: router, r2: router, r3: router },
          links: ['a:near -- r1', 'r1 -- b:near', 'a:far -- r2', 'r2 -- r3', 'r3 -- b:far'],
        },
        { mode: 'netns' },
      )
      /** Each stack on the way lowers the hop limit of the answer, and each side must have chosen that way. */
      async function crosses(stacks: number, link: string): Promise<void> {
        for (const net of ['10.9.0.', 'fd09::']) {
          const script = `ip route get ${net}2 && ping -c 1 -W 1 -I ${net}1 ${net}2; sleep 0.2`
          const wanted = new RegExp(`dev ${link} .*ttl=${64 - stacks} `, 's')
          await until(
            async () => wanted.test((await lab.exec('a', ['sh', '-c', script])).stdout),
            `${net}2 by ${link}`,
          )
        }
      }
      await crosses(1, 'near')
      await lab.fault('cut r1--b')
      await crosses(2, 'far')
      await lab.fault('join r1--b')
      await crosses(1, 'near')
      expect((await lab.verdict()).deviations.filter(({ kind }) => kind === 'code')).toEqual([])
    },
  )
})
