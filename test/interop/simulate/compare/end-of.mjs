/** Reports how the input of a socket ends. */
import { readSync } from 'node:fs'

/** If the kernel has the last data and a reset at once, libuv reports an orderly end. One more read finds the reset. */
function hiddenReset({ _handle: handle }) {
  try {
    if (handle?.fd >= 0) readSync(handle.fd, Buffer.alloc(1))
  } catch (error) {
    return error.code
  }
}

/** Resolves with `end`, with the code of the socket's error, or with `closed` if its own program has closed it. */
export const endOf = socket =>
  new Promise(resolve => {
    socket.on('error', error => resolve(error.code))
    socket.on('close', () => resolve('closed'))
    socket.prependListener('end', () => resolve(hiddenReset(socket) ?? 'end'))
  })
