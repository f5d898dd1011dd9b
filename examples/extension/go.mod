module example/extension

go 1.26.0

require datapunk v0.0.0

replace datapunk => ../..
