/** Runs a program of a scenario as a real process, and calls its functions for the parent. */
const loaded = import(process.argv[2])

process.on('disconnect', () => process.exit())
process.on('message', async ({ id, name, args }) => {
  try {
    process.send({ id, value: await (await loaded)[name](...args) })
  } catch (error) {
    process.send({ id, failure: String(error.stack) })
  }
})
