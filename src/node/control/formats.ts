/** How datagrams and captures travel over the control port. */

export { CAPTURE_ID_HEADER, CAPTURE_TOTALS_TRAILER } from '../plumbing/capture-headers.ts'
export { DatagramReader, frameDatagram } from './datagram-frames.ts'
