// Counts the calls that open a TCP or UDP socket of the kernel in this thread. It loads before Putnext, so that it sees
// only the calls that Putnext does not take over.
const { TCP } = process.binding('tcp_wrap')
const dgram = require('node:dgram')

const socket = dgram.createSocket('udp4')
const state = Object.getOwnPropertySymbols(socket).find(symbol => symbol.description === 'state symbol')
const udp = Object.getPrototypeOf(socket[state].handle)
socket.close()

const calls = []
for (const [kind, prototype] of Object.entries({ tcp: TCP.prototype, udp }))
  for (const method of ['bind', 'bind6', 'connect', 'connect6']) {
    const original = prototype[method]
    prototype[method] = function (...args) {
      calls.push(`${kind} ${method}`)
      return original.apply(this, args)
    }
  }

/** Returns the calls since it was last asked. */
exports.takeKernelCalls = () => calls.splice(0)
