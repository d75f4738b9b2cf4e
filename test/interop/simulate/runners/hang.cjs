// A test that never ends, and the one after it.
const assert = require('node:assert')

const { now } = Date

module.exports = ({ simulate }) => ({
  hang: () =>
    simulate({ seeds: [48151] }, async sim => {
      const a = await sim.host('a', 'host.cjs')
      await a.run(({ hang }) => hang())
    }),
  async later() {
    assert.equal(Date.now, now)
    const [{ ms }] = await simulate({ workTime: '1ms' }, sim => sim.sleep('1h'))
    console.error(`the later test took ${ms} ms`)
  },
})
