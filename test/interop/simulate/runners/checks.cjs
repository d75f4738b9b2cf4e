// Tests for the runners that give each test file a context of its own. They load this file into that context.
const assert = require('node:assert')

const record = false
const reaches = host =>
  host.run(() =>
    fetch('http://server/', { signal: AbortSignal.timeout(2_000) }).then(
      reply => reply.text().then(() => true),
      () => false,
    ),
  )

module.exports = ({ simulate }, runner) => {
  const failure = body => simulate({ record }, body).then(assert.fail, error => error)

  test('hosts have their own fetch, environment, globals and log', () =>
    simulate({ record }, async sim => {
      await sim.host('server', 'host.cjs')
      const a = await sim.host('a', 'host.cjs', { env: { ROLE: 'first' } })
      const b = await sim.host('b', 'host.cjs')
      await sim.partition(b)
      expect([await reaches(a), await reaches(b)]).toEqual([true, false])
      expect(await a.run(({ look }) => look())).toEqual({ now: Date.now(), role: 'first', fromSetup: 'yes' })
      expect(await a.run(() => [process.env.ROLE, globalThis.role])).toEqual(['first', 'first'])
      await a.run(() => console.log('from the test'))
      expect(a.log).toEqual(['listening', 'from the test'])
      await a.run(() => process.kill(process.pid, 'SIGTERM'))
      expect((await a.stop()).signal).toBe('SIGTERM')
    }))

  test('the body has virtual time and chance, until it ends', async () => {
    const globals = () => [Date, Date.now, Math.random, setTimeout, performance, process.hrtime]
    const before = globals()
    const body = async () => {
      const start = process.hrtime.bigint()
      await new Promise(resolve => setTimeout(resolve, 3_600_000))
      expect(new Date().toISOString()).toBe('2026-01-01T01:00:00.000Z')
      expect([performance.now(), Number(process.hrtime.bigint() - start)]).toEqual([3.6e6, 3.6e12])
      return [Math.random(), crypto.randomUUID()]
    }
    const [one, two] = await simulate({ record, seeds: [5, 5] }, body)
    expect(one.value).toEqual(two.value)
    expect(globals().map((value, at) => value === before[at])).not.toContain(false)
  })

  test('values cross between the contexts', () =>
    simulate({ record }, async sim => {
      const a = await sim.host('a', 'host.cjs')
      const values = await a.run(({ values }) => values())
      const expected = { list: [{ a: 1 }], map: new Map([[1, new Set([2])]]), date: new Date(0) }
      expect(values).toStrictEqual(expected)
      expect(values).toEqual({ ...expected, more: undefined })
      expect(values).not.toStrictEqual({ ...expected, more: undefined })
      expect(values).not.toEqual({ ...expected, map: new Map([[1, new Set([3])]]) })
      expect(values.list).toBeInstanceOf(Array)
      expect(await a.run(({ kindsOf }) => kindsOf(expected.map, expected.date))).toEqual([true, true])
      const error = await a.run(({ fail }) => fail()).catch(thrown => thrown)
      const kinds = [Error, SyntaxError, TypeError, class extends Error {}]
      expect(kinds.map(kind => error instanceof kind)).toEqual([true, true, false, false])
      await expect(a.run(({ fail }) => fail())).rejects.toThrow(SyntaxError)
    }))

  test('a failure names seed, file and test', async () => {
    process.env.PUTNEXT_SEED = '17'
    const { message } = await failure(() => expect(1).toBe(2))
    delete process.env.PUTNEXT_SEED
    expect(message).toMatch(/Again: PUTNEXT_SEED=17 .*npx .* \S+\.test\.\w+ -t 'a failure names/)
  })

  test('fake timers are refused', async () => {
    runner.useFakeTimers()
    const before = await failure(() => {})
    runner.useRealTimers()
    const within = await failure(() => void runner.useFakeTimers()).finally(() => runner.useRealTimers())
    expect([before.code, within.code]).toEqual(['ERR_NOT_SUPPORTED', 'ERR_NOT_SUPPORTED'])
  })
}
