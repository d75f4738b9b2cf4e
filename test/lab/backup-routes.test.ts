/** A stack's backup routes and equal paths take over from a cut link, in every mode. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import type { LabFileInput } from '../../src/entry/lab.ts'
import { titleWithSkipReason } from '../../src/stack/host/testing/requirements.ts'
import { NO_STATE, temporaryState } from './host-state.ts'
import { MODE_REASONS, type RouteBench, routeBench } from './route-bench.ts'

const LINKS = ['a:main -- b:main', 'a:lte -- b:lte']
const B = ['10.77.2.2', 'fd77:2::2']

/** For each address, the links by which the node `a` sends to it. */
async function ways(bench: RouteBench, addresses: readonly string[]): Promise<string[]> {
  const routes = await Promise.all(addresses.map(to => bench.routes('a', to)))
  return routes.map(equal => String(equal.map(route => route['interface']).sort()))
}

let state = NO_STATE
beforeAll(() => {
  state = temporaryState()
  vi.stubEnv('PUTNEXT_STATE_DIR', state.path)
})
afterAll(() => {
  vi.unstubAllEnvs()
  state.remove()
})

for (const [mode, reason] of MODE_REASONS)
  describe.skipIf(reason !== '')(titleWithSkipReason(`mode ${mode}`, reason), () => {
    it("the file's routes and equal paths follow a link, also across a pause and a restart", async () => {
      const routes = [
        { to: '10.8.0.0/16', link: 'main' },
        { to: '10.8.0.0/16', link: 'lte', metric: 10 },
        { to: '10.9.1.0/24', link: 'main' },
        { to: '10.9.0.0/16', link: 'lte' },
      ]
      const file: LabFileInput = { multipath: true, nodes: { a: { routes }, b: {} }, links: LINKS }
      await using bench = await routeBench(file, mode)
      const after = async (...faults: string[]): Promise<string[]> => {
        for (const fault of faults) await bench.fault(fault)
        expect((await bench.started?.status())?.routeDifferences).toBeUndefined()
        return await ways(bench, ['10.8.0.1', '10.9.1.1', ...B])
      }
      const [whole, around] = [['main', 'main', 'lte,main', 'lte,main'], Array(4).fill('lte')]
      expect(await after()).toEqual(whole)
      expect(await after('cut a:main')).toEqual(around)
      expect(await bench.unreached()).toEqual([])
      expect(await after('restart a')).toEqual(around)
      expect(await after('pause a', 'join a:main', 'continue a')).toEqual(whole)
      expect(await after('cut a:main from=a')).toEqual(whole)
      expect(await after('cut a:main', 'reset')).toEqual(whole)
    })

    it("a route that was added by hand backs up the lab's route, or another such route", async () => {
      await using bench = await routeBench({ nodes: { a: {}, b: {} }, links: LINKS }, mode)
      const addresses = ['10.8.0.1', B[0]!]
      const [own] = await bench.routes('a', B[0])
      await bench.addRoute('a', { to: String(own!['prefix']), link: 'lte', metric: 10 })
      await bench.addRoute('a', { to: '10.8.0.0/16', link: 'main' })
      await bench.fault('cut a:main')
      expect(await ways(bench, addresses)).toEqual(['main', 'lte'])
      await bench.addRoute('a', { to: '10.8.0.0/16', link: 'lte', metric: 10 })
      expect(await ways(bench, addresses)).toEqual(['lte', 'lte'])
      await bench.fault('join a:main')
      expect(await ways(bench, addresses)).toEqual(['main', 'main'])
    })
  })
