// Starts lab.yaml with `startLab`, for kinds.test.ts. Each line of stdin is the source of a function, as JSON. This
// calls it with the lab and `putnext/net`, and prints the result or the error as a line of JSON.
import { createInterface } from 'node:readline'

const load = (/** @type {string} */ name) => import(`putnext/${name}`)
const [{ startLab }, net] = await Promise.all([load('lab'), load('net')])
const lab = await startLab('lab.yaml', { name: 'kinds', mode: process.argv[2] })
console.log('{}')
for await (const line of createInterface({ input: process.stdin })) {
  const outcome = await new Function(`return ${JSON.parse(line)}`)()(lab, net).then(
    (/** @type {unknown} */ result) => ({ result }),
    (/** @type {Error} */ error) => ({ error: { ...error, name: error.name, message: error.message } }),
  )
  console.log(JSON.stringify(outcome))
}
await lab.close()
