// A Duplex on a real TUN device, with the members of tuntap2's Tun that the example uses. It stands in for that package.
import { execFileSync } from 'node:child_process'
import { closeSync, readSync, writeSync } from 'node:fs'
import { createRequire } from 'node:module'
import { Duplex } from 'node:stream'

const IFF_TUN_NO_PI = 0x1001
/** @type {import('../../src/stack/host/shim.ts').Shim} */
const shim = createRequire(import.meta.url)('../../build/putnext.node')

/** @param {string[]} words */
const ip = (...words) => execFileSync('ip', words)

export class Tun extends Duplex {
  name = 'tun0'
  #fd = shim.tunOpen('', this.name, IFF_TUN_NO_PI)
  #buffer = Buffer.alloc(65_536)

  /** @param {number} bytes */
  set mtu(bytes) {
    ip('link', 'set', this.name, 'mtu', String(bytes))
  }

  /** @param {string} prefix */
  set ipv4(prefix) {
    ip('address', 'add', prefix, 'dev', this.name)
  }

  /** @param {boolean} isUp */
  set isUp(isUp) {
    ip('link', 'set', this.name, isUp ? 'up' : 'down')
  }

  /** The descriptor does not block, and Node cannot wait for it. @override */
  _read() {
    setTimeout(() => {
      try {
        while (!this.destroyed) {
          const bytes = readSync(this.#fd, this.#buffer)
          if (!this.push(Buffer.from(this.#buffer.subarray(0, bytes)))) return
        }
      } catch (error) {
        if (/** @type {NodeJS.ErrnoException} */ (error).code !== 'EAGAIN') throw error
        this._read()
      }
    })
  }

  /** @override @param {Buffer} packet @param {string} _encoding @param {() => void} done */
  _write(packet, _encoding, done) {
    writeSync(this.#fd, packet)
    done()
  }

  /** @override @param {Error | null} error @param {(error: Error | null) => void} done */
  _destroy(error, done) {
    closeSync(this.#fd)
    done(error)
  }
}
