/** Link types of the pcap file format. */
const ETHERNET = 1
const RAW = 101

/** A pcap file; each packet has its number for a time. */
export function pcap(all: readonly Uint8Array[], framed = false): Buffer {
  const head = Buffer.alloc(24)
  head.writeUInt32LE(0xa1b2c3d4, 0)
  head.writeUInt16LE(2, 4)
  head.writeUInt16LE(4, 6)
  head.writeUInt32LE(65_535, 16)
  head.writeUInt32LE(framed ? ETHERNET : RAW, 20)
  const records = all.map((bytes, number) => {
    const record = Buffer.alloc(16)
    record.writeUInt32LE(number, 0)
    record.writeUInt32LE(bytes.length, 8)
    record.writeUInt32LE(bytes.length, 12)
    return Buffer.concat([record, bytes])
  })
  return Buffer.concat([head, ...records])
}
