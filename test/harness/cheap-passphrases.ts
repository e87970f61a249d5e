import { Encrypter } from 'age-encryption'

/**
 * Makes the state keys that this process creates cheap to open, for the rest of the test file.
 * With lockstep's own work factor for scrypt, each use of a passphrase takes a second.
 */
export function useCheapPassphrases(): void {
  const { setScryptWorkFactor } = Encrypter.prototype
  Encrypter.prototype.setScryptWorkFactor = function () {
    setScryptWorkFactor.call(this, 1)
  }
}
