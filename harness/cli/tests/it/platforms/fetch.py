import sys
import urllib.request

urllib.request.urlopen(f"http://{sys.argv[1]}/", timeout=15).close()
