name: Image

# This is the only place where the jobs' image meets AWS's own package. It also runs every week,
# because AWS disables the links to older packages. It publishes nothing.
on:
  schedule:
    - cron: '17 5 * * 1'
  workflow_dispatch:
  # release.yml runs this before it publishes.
  workflow_call:

permissions:
  contents: read

jobs:
  image:
    name: Build the image, and start CloudHSM CLI in it
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - run: npm pack --pack-destination deploy
      - run: docker build --pull --platform linux/amd64 --tag lockstep deploy
      - run: .ci/check-image lockstep
