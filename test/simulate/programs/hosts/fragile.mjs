/** Fails to load during its first BAD_STARTS starts. */
import { appendFileSync, fsyncSync, openSync, statSync } from 'node:fs'
import { createServer } from 'node:http'

const starts = `${process.env.PUTNEXT_DATA}/starts`
appendFileSync(starts, '.', { flush: true })
fsyncSync(openSync(process.env.PUTNEXT_DATA, 'r'))
if (statSync(starts).size <= Number(process.env.BAD_STARTS ?? 0)) throw new Error('no database')
createServer((request, response) => response.end(`${process.env.HOSTNAME} ${request.headers.host}`)).listen(
  80,
)

export const exit = code => void setTimeout(() => process.exit(code))
export const reject = () => void setTimeout(() => Promise.reject(new Error('rejected')))
export const raise = () =>
  void setTimeout(() => {
    throw new Error('raised')
  })
