"""Tests of `graftd archive`."""
