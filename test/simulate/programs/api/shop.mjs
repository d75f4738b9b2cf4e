// Keeps orders in a file. Without ONCE, a repeated request makes a second order.
import { appendFileSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'

const file = `${process.env.PUTNEXT_DATA}/orders`
const orders = () => readFileSync(file, { encoding: 'utf8', flag: 'a+' }).split('\n').slice(0, -1)

createServer((request, response) => {
  const item = request.url.slice(1)
  if (item && !(process.env.ONCE && orders().includes(item))) appendFileSync(file, `${item}\n`)
  console.log(`${request.url} from ${request.socket.remoteAddress}`)
  response.end(JSON.stringify(orders()))
}).listen(80)
console.log('open')
