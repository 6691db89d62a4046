"""Official scores of policies, hosted models and prediction files on Spider and BIRD."""

from conf.moved_modules import install

install()
