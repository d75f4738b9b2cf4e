// Counts the calls that open a TCP or UDP socket of the kernel in this thread. It loads before Putnext, so that it sees
// only the calls that Putnext does not take over.
const { TCP } = process.binding('tcp_wrap')
const { Socket } = require('node:dgram')

const socket = new Socket('udp4')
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

/** Arguments of the last call of each setter, by handle. Node has no call that reads them from the kernel. */
exports.settingCalls = new WeakMap()
for (const method of ['listen', 'setNoDelay', 'setKeepAlive', 'setTypeOfService']) {
  const original = TCP.prototype[method]
  if (original === undefined) continue
  TCP.prototype[method] = function (...args) {
    exports.settingCalls.set(this, { ...exports.settingCalls.get(this), [method]: args })
    return original.apply(this, args)
  }
}

exports.kernelDgram = { createSocket: options => new Socket(options) }
